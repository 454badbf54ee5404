using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>Decides whether a leader whose write has taken an election timeout steps down.</summary>
/// <remarks>
/// It steps down only if the other voters can do better: those that respond, and whose own writes are much faster, must be a majority. If all disks are slow,
/// the next leader would be as slow, and its election would cost several more writes.
/// </remarks>
internal static class StalledLeaderRule
{
    private const ulong Factor = 4;

    /// <summary>Returns whether a majority without this leader is much faster. A member that reports no time counts as fast.</summary>
    /// <param name="core">The leader.</param>
    /// <param name="stalledFor">The time that its current write has taken so far.</param>
    public static bool ShouldStepDown(RaftCore core, TimeSpan stalledFor)
    {
        var fastMicroseconds = (ulong)stalledFor.TotalMicroseconds / Factor;
        var voters = core.ConfState.AllVoters;
        var others = voters.Where(id => id != core.Id).Select(core.ProgressOf);
        var faster = others.Count(peer => peer is { RecentActive: true } && peer.WriteMicroseconds <= fastMicroseconds);
        return faster > voters.Length / 2;
    }
}
