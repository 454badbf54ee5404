using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Servers;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Chaos.Clients;

/// <summary>The status that a member reports.</summary>
internal sealed record MemberStatus(KvServer Member, ulong Id, ulong Leader, ulong Term, long Revision)
{
    private const long MaxBehind = 100;
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(1);

    /// <summary>Asks a member; null when it does not answer.</summary>
    public static async Task<MemberStatus?> AskAsync(KvServer member)
    {
        if (!member.IsUp)
        {
            return null;
        }

        using var client = new MemberClient("status", member);
        try
        {
            var status = await client.Maintenance.StatusAsync(new StatusRequest(), new CallOptions(deadline: DateTime.UtcNow + s_patience));
            return new MemberStatus(member, status.Header.MemberId, status.Leader, status.RaftTerm, status.Header.Revision);
        }
        catch (RpcException)
        {
            return null;                               // down, paused or starting
        }
    }

    /// <summary>Asks all members concurrently.</summary>
    public static async Task<IReadOnlyList<MemberStatus>> AskAllAsync(IEnumerable<KvServer> members) =>
        [.. (await Task.WhenAll(members.Select(AskAsync))).OfType<MemberStatus>()];

    /// <summary>Finds the leader of the highest term; null when it is unknown.</summary>
    public static async Task<KvServer?> LeaderAsync(IEnumerable<KvServer> members)
    {
        var all = await AskAllAsync(members);
        return all.Where(s => s.Leader == s.Id && s.Id != 0).MaxBy(static s => s.Term)?.Member;
    }

    /// <summary>Waits until all members know a leader and a restarted member has nearly caught up. Returns false on time-out.</summary>
    public static Task<bool> HasCaughtUpAsync(ChaosCluster cluster, KvServer member, TimeSpan patience) => Eventually.HoldsWithinAsync(patience, async () =>
    {
        var all = await AskAllAsync(cluster.Members);
        var allKnowALeader = all.Count == cluster.Members.Count && all.All(static s => s.Leader != 0);
        return allKnowALeader && all.First(s => s.Member == member).Revision + MaxBehind >= all.Max(static s => s.Revision);
    });

    /// <summary>Waits until all members run, agree on a leader and have caught up with it. Returns the leader.</summary>
    /// <exception cref="TimeoutException">That did not happen within <see cref="Eventually.Limit"/>.</exception>
    public static async Task<KvServer> WholeAsync(ChaosCluster cluster)
    {
        MemberStatus? leader = null;
        await Eventually.HoldsAsync(IsWholeAsync, () => cluster.Members.LogTails(20));
        return leader!.Member;

        async Task<bool> IsWholeAsync()
        {
            var all = await AskAllAsync(cluster.Members);
            var views = all.DistinctBy(static s => (s.Leader, s.Term, s.Revision)).Count();
            leader = all.FirstOrDefault(static s => s.Id == s.Leader);
            return all.Count == cluster.Members.Count && views == 1 && leader is not null;
        }
    }
}
