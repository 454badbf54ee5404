using System.Diagnostics;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Client.Tests;

/// <summary>The time that the loss of a leader may take.</summary>
internal static class Failover
{
    /// <summary>The longest election of one round, at the default election timeout.</summary>
    public static readonly TimeSpan OneElection = TimeSpan.FromSeconds(2.1);

    /// <summary>The time without an answer.</summary>
    /// <remarks><c>MemberMonitorTests</c>, <c>RetryPauseTests</c> and <c>EventOutageTests</c> check the client's part of it in virtual time.</remarks>
    public static readonly TimeLimit Stall = new(seconds: 5, checksMaximum: TestLength.IsLong);

    /// <summary>Returns the time from now until the other members have a leader.</summary>
    public static async Task<TimeSpan> TimeElectionAsync(ProcessCluster cluster, KvServer oldLeader)
    {
        var clock = Stopwatch.StartNew();
        await cluster.LeaderAsync(except: oldLeader);
        return clock.Elapsed;
    }
}
