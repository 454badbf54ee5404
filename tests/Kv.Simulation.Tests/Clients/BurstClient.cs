using Kv.Actors.Raft;
using Kv.Simulation.Machines;
using Kv.Testing.History;

namespace Kv.Simulation.Clients;

/// <summary>A client that has several calls in flight at one member, usually a follower. Each answer is followed at once by a read at another member.</summary>
/// <remarks>The calls of a burst start within a few syncs or round trips, so log writes and read rounds overlap.</remarks>
internal sealed class BurstClient(KvCalls calls)
{
    private const int Keys = 3;
    private const int MaxBursts = 2;
    private readonly List<Task> _bursts = [];
    private bool _ended;
    private int _values;

    /// <summary>Starts bursts until it is told to stop, and then waits for their answers.</summary>
    public async Task RunAsync(Func<bool> stopped)
    {
        while (!stopped())
        {
            Begin();
            await calls.Caller.Sleep(TimeSpan.FromMilliseconds(calls.Caller.Random.NextInt(200, 4000)));
        }

        _ended = true;
        foreach (var burst in _bursts)
        {
            await burst;
        }
    }

    /// <summary>Starts a burst now, unless too many are waiting for answers.</summary>
    public void Begin()
    {
        if (_ended)
        {
            return;
        }

        _bursts.RemoveAll(static burst => burst.IsCompletedSuccessfully);
        if (_bursts.Count < MaxBursts)
        {
            _bursts.Add(BurstAsync());
        }
    }

    private async Task BurstAsync()
    {
        var random = calls.Caller.Random;
        var to = Prefer(random.NextBool(0.75) ? Role.Follower : Role.Leader, except: null);
        var spread = 500 << random.NextInt(8);
        Task[] chains = [.. Enumerable.Range(0, random.NextInt(3, 7)).Select(_ => ChainAsync(to, TimeSpan.FromMicroseconds(random.NextInt(spread))))];
        foreach (var chain in chains)
        {
            await chain;
        }
    }

    private async Task ChainAsync(SimMachine to, TimeSpan delay)
    {
        var random = calls.Caller.Random;
        await calls.Caller.Sleep(delay);
        var key = $"key/{random.NextInt(Keys)}";
        KvRequest request = random.NextBool(0.55) ? new KvRequest.Put(key, $"{calls.Caller.Number}.{++_values}") : new KvRequest.Range(key);
        if (await calls.AskAsync(to, request) is not null)
        {
            await calls.AskAsync(Prefer(random.NextBool(0.6) ? Role.Follower : Role.Leader, except: to), new KvRequest.Range(key));
        }
    }

    /// <summary>Draws a member that believes it has a role, or any member if there is none.</summary>
    private SimMachine Prefer(Role role, SimMachine? except)
    {
        var found = calls.Caller.World.Used.Where(machine => machine != except && machine.Process?.Raft?.Role == role).ToList();
        return found.Count == 0 ? calls.AnyMember() : found[calls.Caller.Random.NextInt(found.Count)];
    }
}
