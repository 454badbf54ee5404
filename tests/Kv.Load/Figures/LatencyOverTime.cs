using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Figures;

/// <summary>Keeps a steady rate of puts on a filled cluster through a compaction, a defragmentation and kill -9 of the leader.</summary>
/// <remarks>The kill comes last, so that the maintenance runs on three healthy members.</remarks>
internal static class LatencyOverTime
{
    public const int KeyCount = 100_000, ValueBytes = 1024, PutsPerSecond = 500;

    /// <summary>Without a limit, a put that etcd forwarded to its dead leader would wait 7 s for the server's own timeout.</summary>
    public const int AttemptLimitMs = 500;

    private const string Put = "/etcdserverpb.KV/Put", Compact = "/etcdserverpb.KV/Compact", Defragment = "/etcdserverpb.Maintenance/Defragment";
    private const int Versions = 2;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(5);

    /// <summary>Measures one run of each server. etcd's maintenance takes longer, so it runs first and sets the times for both.</summary>
    public static async Task<IReadOnlyList<Timeline>> MeasureAsync(ServerKind ours, Plan plan)
    {
        var etcd = await MeasureAsync(ServerKind.Etcd, plan, model: null);
        return [await MeasureAsync(ours, plan, model: etcd), etcd];
    }

    /// <param name="model">The run whose times the events keep; null to start each event a few seconds after the end of the previous one.</param>
    private static async Task<Timeline> MeasureAsync(ServerKind kind, Plan plan, Timeline? model)
    {
        using var cluster = (ServerCluster)await StartedServer.StartAsync(kind, plan.DataRoot, plan.Members);
        await Console.Error.WriteLineAsync($"  filling {cluster.Name}");
        await FillAsync(cluster);
        var attemptLimit = TimeSpan.FromMilliseconds(AttemptLimitMs);
        await OpenLoop.RunAsync(cluster, PutsPerSecond, attemptLimit, static _ => Task.Delay(Rest));
        await cluster.WaitReadyAsync();
        var events = new List<TimelineEvent>();
        var puts = await OpenLoop.RunAsync(cluster, PutsPerSecond, attemptLimit, async loop =>
        {
            foreach (var (name, run) in Schedule(cluster))
            {
                var planned = model?.Events[events.Count].Planned ?? Math.Round(loop.Now + Rest.TotalSeconds);
                await Task.Delay(TimeSpan.FromSeconds(Math.Max(0, planned - loop.Now)));
                var start = loop.Now;
                await run();
                events.Add(new TimelineEvent(name, planned, start, loop.Now));
                await Console.Error.WriteLineAsync($"  {cluster.Name}: {name} from {start:0.0} s to {loop.Now:0.0} s");
            }

            await Task.Delay(Rest);
        });
        await StoredValues.CheckAsync(cluster.Members[1]);
        return new Timeline(cluster.Name, puts, events);
    }

    private static (string Name, Func<Task> Run)[] Schedule(ServerCluster cluster) =>
    [
        ("compact", () => CompactAsync(cluster.Members[0])),
        ("defragment follower 1", () => CallAsync(cluster.Members[1], Defragment, [])),
        ("defragment follower 2", () => CallAsync(cluster.Members[2], Defragment, [])),
        ("defragment leader", () => CallAsync(cluster.Members[0], Defragment, [])),
        ("kill leader", () => KillLeaderAsync(cluster)),
    ];

    private static async Task FillAsync(ServerCluster cluster)
    {
        using var connections = await Connections.OpenAsync(cluster.Members[0], 10);
        var loop = new ClosedLoop(Put, static (number, scratch) => KvWorkloads.MakePut(scratch, "big/", number % KeyCount, ValueBytes));
        await loop.RunAsync(connections, 500, TimeSpan.FromMinutes(5), KeyCount * Versions);
        loop.ThrowIfFailed(cluster);
    }

    private static async Task CompactAsync(ServerProcess member)
    {
        var status = await ServerCluster.StatusAsync(member) ?? throw new IOException($"{member.Name} did not report its revision.");
        var request = new Message(new byte[16]);
        request.Number(1, status.Revision);
        request.Number(2, 1);                                   // physical: the answer comes when the old versions are deleted
        await CallAsync(member, Compact, request.Written.ToArray());
    }

    private static async Task KillLeaderAsync(ServerCluster cluster)
    {
        await cluster.WaitReadyAsync();                         // the maintenance may have caused an election
        await cluster.Members[0].KillAsync();
    }

    private static async Task CallAsync(ServerProcess member, string path, byte[] request)
    {
        using var connection = await GrpcConnection.ConnectAsync(member.Client, member.Access);
        await UnaryCall.CallAsync(connection, path, request);
    }
}
