using System.Diagnostics;
using Kv.Testing.Processes;

namespace Kv.Client.Tests;

/// <summary>The time that the loss of a leader may take.</summary>
internal static class Failover
{
    /// <summary>The longest election of one round, at the default election timeout.</summary>
    public static readonly TimeSpan OneElection = TimeSpan.FromSeconds(2.1);

    /// <summary>The longest time without an answer.</summary>
    public static readonly TimeSpan LongestStall = TimeSpan.FromSeconds(5);

    /// <summary>Returns the time from now until the other members have a leader.</summary>
    public static async Task<TimeSpan> TimeElectionAsync(ProcessCluster cluster, KvServer oldLeader)
    {
        var clock = Stopwatch.StartNew();
        await cluster.LeaderAsync(except: oldLeader);
        return clock.Elapsed;
    }
}
