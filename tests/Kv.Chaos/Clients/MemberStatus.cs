using System.Diagnostics;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Servers;

namespace Kv.Chaos.Clients;

/// <summary>The status that a member reports.</summary>
internal sealed record MemberStatus(MemberProcess Member, ulong Id, ulong Leader, ulong Term, long Revision)
{
    private const long MaxBehind = 100;
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_wholePatience = TimeSpan.FromMinutes(1);

    /// <summary>Asks a member; null when it does not answer.</summary>
    public static async Task<MemberStatus?> AskAsync(MemberProcess member)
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
    public static async Task<IReadOnlyList<MemberStatus>> AskAllAsync(IEnumerable<MemberProcess> members) =>
        [.. (await Task.WhenAll(members.Select(AskAsync))).OfType<MemberStatus>()];

    /// <summary>Finds the leader of the highest term; null when it is unknown.</summary>
    public static async Task<MemberProcess?> LeaderAsync(IEnumerable<MemberProcess> members)
    {
        var all = await AskAllAsync(members);
        return all.Where(s => s.Leader == s.Id && s.Id != 0).MaxBy(static s => s.Term)?.Member;
    }

    /// <summary>Waits until all members know a leader and a restarted member has nearly caught up. Returns false on time-out.</summary>
    public static async Task<bool> HasCaughtUpAsync(ChaosCluster cluster, MemberProcess member, TimeSpan patience)
    {
        var since = Stopwatch.StartNew();
        while (await AskAllAsync(cluster.Members) is var all
            && (all.Count < cluster.Members.Count || all.Any(static s => s.Leader == 0)
                || all.First(s => s.Member == member).Revision + MaxBehind < all.Max(static s => s.Revision)))
        {
            if (since.Elapsed > patience)
            {
                return false;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), CancellationToken.None);
        }

        return true;
    }

    /// <summary>Waits until all members run, agree on a leader and have caught up with it. Returns the leader.</summary>
    /// <exception cref="TimeoutException">That did not happen within a minute.</exception>
    public static async Task<MemberProcess> WholeAsync(ChaosCluster cluster)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < s_wholePatience;)
        {
            var all = await AskAllAsync(cluster.Members);
            if (all.Count == cluster.Members.Count && all.Select(static s => (s.Leader, s.Term, s.Revision)).Distinct().Count() == 1
                && all.FirstOrDefault(static s => s.Id == s.Leader) is { } leader)
            {
                return leader.Member;
            }

            await ClientContext.RestAsync(Random.Shared, TimeSpan.FromMilliseconds(200), CancellationToken.None);
        }

        throw new TimeoutException($"the cluster was not whole after {s_wholePatience.TotalSeconds} s\n{cluster.LogTails(20)}");
    }
}
