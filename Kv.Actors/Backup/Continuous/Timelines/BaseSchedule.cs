using Kv.Actors.Membership;
using Kv.Actors.Model;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Decides whether a member uploads a new base.</summary>
/// <remarks>
/// Members write their checkpoints at different moments, so their segments differ. The member that uploaded the last base therefore uploads the next one, and
/// needs only its new segments. The member that uploads the log steps in if that base is unusable or long overdue.
/// </remarks>
/// <param name="Interval">The longest time between two bases.</param>
/// <param name="Tip">The end of the timeline.</param>
internal sealed record BaseSchedule(NodeId Self, TimeSpan Interval, TimelineTip Tip)
{
    /// <summary>Less log than this replays in about a second, and is not worth a base.</summary>
    public const long MinLogBytes = 128 << 20;

    /// <summary>Whether an object that the newest point needs is missing, archived or altered.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>Whether the newest base has another key than this member uses. No member takes over for that, or they would take turns forever.</summary>
    public bool HasOtherKey { get; init; }

    /// <summary>Whether the timeline needs a base, and no segment has arrived for a while. Any member that is up to date then uploads it.</summary>
    public bool IsAbandoned { get; init; }

    /// <summary>The members in the newest base, which a restore would create.</summary>
    public MemberSet? BaseMembers { get; init; }

    /// <summary>The size of the segments that this member would have to upload.</summary>
    public long MissingBytes { get; init; }

    /// <summary>Returns the reason for a new base; null if none is due on this member.</summary>
    /// <param name="applied">This member's applied index.</param>
    /// <param name="time">In milliseconds since 1970.</param>
    public BaseReason? WhyDue(ulong applied, MemberSet members, long time)
    {
        var uploadsLog = Tip.Uploader == Self;
        if (Tip.Base is not { } last || Tip.NeedsBase || IsDamaged || HasOtherKey)
        {
            var takesOver = IsAbandoned && (Tip.NeedsBase || IsDamaged) && applied >= Tip.Newest?.Index;
            if (!uploadsLog && !takesOver)
            {
                return null;
            }

            return Tip switch
            {
                { Base: null } => BaseReason.NoBase,
                { NeedsBase: true } => BaseReason.Gap,
                _ => BaseReason.Unusable,
            };
        }

        var isFirstChoice = members.Find(last.Segments.Member) is null ? uploadsLog : last.Segments.Member == Self;
        if (applied <= last.Position.Index || !(isFirstChoice || uploadsLog))
        {
            return null;
        }

        var intervals = isFirstChoice ? 1 : 2;
        if (Math.Abs(time - last.Position.Time) >= Interval.TotalMilliseconds * intervals)
        {
            return BaseReason.Interval;
        }

        // A base that is at most half as large as the log that it replaces keeps all uploads below twice the size of the writes.
        if (Tip.LogBytes >= Math.Max(MinLogBytes, 2 * MissingBytes))
        {
            return BaseReason.LogSize;
        }

        if (isFirstChoice && BaseMembers is { } before && !Voters(before).SequenceEqual(Voters(members)))
        {
            return BaseReason.Members;
        }

        return null;
    }

    private static IEnumerable<string> Voters(MemberSet members) =>
        members.All.Where(static member => !member.IsLearner).SelectMany(static member => member.PeerUrls.Prepend(member.Name));
}
