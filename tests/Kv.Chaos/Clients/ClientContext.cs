using Kv.Chaos.Servers;
using Kv.Testing.History;

namespace Kv.Chaos.Clients;

/// <summary>The objects that all clients of a run share.</summary>
/// <param name="Cluster">Whom they talk to.</param>
/// <param name="Kind">The cluster of those members.</param>
/// <param name="History">Records the clients' operations.</param>
/// <param name="Pace">Average pause of a client between two requests.</param>
/// <param name="Faults">Cancelled when the faults end. Writers stop, and watchers continue until they have seen everything.</param>
internal sealed record ClientContext(ChaosCluster Cluster, ServerKind Kind, HistoryRecorder History, TimeSpan Pace, CancellationToken Faults)
{
    /// <summary>Time-out of a client's request.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private long _highest = 1;

    /// <summary>The highest revision that any client has seen. Historical reads and compactions choose their revisions from it.</summary>
    public long Highest => Interlocked.Read(ref _highest);

    /// <summary>Records that a client has seen a revision.</summary>
    public void Saw(long revision)
    {
        for (var now = Highest; revision > now && Interlocked.CompareExchange(ref _highest, revision, now) != now; now = Highest)
        {
        }
    }

    /// <summary>A client's connections, one to each member.</summary>
    public MemberClient[] Connect(string client) => [.. Cluster.Members.Select(m => new MemberClient(client, m))];

    /// <summary>Pauses for 0.5 to 1.5 times the given time.</summary>
    public static async Task RestAsync(Random random, TimeSpan time, CancellationToken cancellation)
    {
        if (!cancellation.IsCancellationRequested)
        {
            await Task.WhenAny(Task.Delay(time * (0.5 + random.NextDouble()), cancellation));
        }
    }
}
