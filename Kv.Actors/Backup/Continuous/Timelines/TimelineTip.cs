using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The end of a timeline, as a member has last listed it.</summary>
/// <param name="Base">The newest base; null without any.</param>
internal sealed record TimelineTip(TimelineName Timeline, BaseObject? Base)
{
    /// <summary>The newest log object; null if there is none from the newest base on.</summary>
    public LogObject? Tail { get; private init; }

    /// <summary>The newest state that can be restored; null without a base.</summary>
    public BackupPosition? End { get; private init; } = Base?.Position;

    /// <summary>The size of the log objects between <see cref="Base"/> and <see cref="End"/>.</summary>
    public long LogBytes { get; private init; }

    /// <summary>The newest state that any object has; null without objects.</summary>
    public BackupPosition? Newest => Tail?.Last ?? Base?.Position;

    /// <summary>The member that has uploaded the newest object; null without objects.</summary>
    public NodeId? Uploader => Tail?.Member ?? Base?.Segments.Member;

    /// <summary>Whether the newest entries cannot be restored until there is a new base.</summary>
    public bool NeedsBase => End is not { } end || end.Index < Tail?.Last.Index;

    /// <summary>Lists the end of a timeline.</summary>
    /// <param name="bases">Its bases, oldest first.</param>
    public static Task<TimelineTip> ReadAsync(Timeline timeline, IReadOnlyList<BaseObject> bases, CancellationToken cancel) =>
        new TimelineTip(timeline.Name, bases is [.., var newest] ? newest : null).RefreshAsync(timeline, cancel);

    /// <summary>The name after which the next listing begins.</summary>
    public string ListedUpTo => Tail?.Name ?? (Base is null ? "" : LogObject.NameBefore(Base.Position.Index));

    /// <summary>Adds the log objects that were uploaded since. It costs one request, and does not find newer bases.</summary>
    public async Task<TimelineTip> RefreshAsync(Timeline timeline, CancellationToken cancel)
    {
        var log = await timeline.ListLogAsync(ListedUpTo, cancel).ConfigureAwait(false);
        return With(log);
    }

    /// <summary>Adds log objects, oldest first.</summary>
    public TimelineTip With(IEnumerable<LogObject> log) => log.Aggregate(this, static (tip, next) => tip.With(next));

    /// <summary>Adds the newest log object.</summary>
    public TimelineTip With(LogObject log) => End is { } end && BackupRange.Continues(log, end)
        ? this with { Tail = log, End = log.Last, LogBytes = LogBytes + log.Bytes }
        : this with { Tail = log };

    /// <summary>Whether the timeline has an entry that differs from the one that a member has applied at the same index.</summary>
    public bool Contradicts(StoreRoot root) => Differs(Base?.Position, root) || Differs(Tail?.Last, root);

    private static bool Differs(BackupPosition? stored, StoreRoot root) =>
        stored is { } position && position.Index <= root.AppliedIndex && root.Terms.At(position.Index) is { } own && own.Election != position.Election;
}
