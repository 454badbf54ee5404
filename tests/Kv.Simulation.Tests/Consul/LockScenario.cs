using System.Text;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Simulation.Consul;

/// <summary>Clients compete for a lock under faults. No two may hold it at once, and in the end the locks of all expired sessions must be released.</summary>
internal static class LockScenario
{
    /// <summary>Runs the scenario and returns the history of the lock.</summary>
    public static List<LockTenure> Run(ConsulWorld consul)
    {
        var isOver = false;
        var clients = Enumerable.Range(0, 4).Select(_ => new LockClient(consul, consul.NewClient())).ToList();
        var running = Task.WhenAll(clients.Select(client => client.RunAsync(() => isOver)));
        consul.Advance(TimeSpan.FromSeconds(5));
        consul.InjectFaults(TimeSpan.FromSeconds(30));

        var before = Tenures().Count;
        consul.Expect(
            "the lock is acquired again after the faults", TimeSpan.FromSeconds(60), () => clients.Sum(static client => client.Tenures.Count) > before);
        isOver = true;
        consul.Expect("the clients finish", TimeSpan.FromSeconds(60), () => running.IsCompletedSuccessfully);
        LockTenure.CheckExclusive(Tenures());
        consul.ExpectState("all sessions expire and their locks are released", TimeSpan.FromSeconds(30), IsEverythingReleased);
        return Tenures();

        List<LockTenure> Tenures() => [.. clients.SelectMany(static client => client.Tenures)];
    }

    /// <summary>Runs the scenario with a planted fault: the lock is taken from its holder without ending the session.</summary>
    public static List<LockTenure> RunWithLostLocks(ConsulWorld consul)
    {
        var (client, end) = (consul.NewClient(), consul.Now + TimeSpan.FromSeconds(30));
        _ = DeleteAsync();
        return Run(consul);

        async Task DeleteAsync()
        {
            var request = KvRequest.Of(new ConsulOperation(ConsulOperation.Delete, Encoding.UTF8.GetBytes(LockClient.SharedKey)));
            while (consul.Now < end)
            {
                await consul.CallAsync(client, adapter => adapter.Keys.WriteAsync(adapter.Store.Member, request));
                await client.Sleep(TimeSpan.FromMilliseconds(200));
            }
        }
    }

    private static bool IsEverythingReleased(MvccRoot kv) =>
        ((byte[][])[ConsulKeys.Session, ConsulKeys.Lock, ConsulKeys.Delay]).All(prefix => kv.Count(KeyRange.Prefix(prefix)) == 0)
        && ConsulEntry.List(kv, Encoding.UTF8.GetBytes(LockClient.DeletedPrefix)).Count == 0
        && kv.Find(KeyRange.Prefix(ConsulKeys.Meta), static meta => KvMeta.Read(meta.ReadValue()).Session.Length > 0) is null;
}
