using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Metrics;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Reads all segments from the disk, slowly, so that damage is found while other members or a backup still have the data.</summary>
/// <remarks>It reads one segment at a time, and then pauses for as long as the rate requires. The next checkpoint writes a damaged segment again.</remarks>
internal sealed class SegmentScrubActor : HandlerActor, IWithTimers
{
    /// <summary>The time after a start at which the first scrub begins. A start verifies no values of a large store.</summary>
    private static readonly TimeSpan _firstDelay = TimeSpan.FromMinutes(1);

    private readonly SegmentStore _store;
    private readonly BackgroundExecutor _executor;
    private readonly NodeMetrics _metrics;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private RecordId _scrubbedTo;
    private RecordId? _end;                                    // null between two scrubs

    /// <summary>Waits for the first scrub.</summary>
    public SegmentScrubActor(SegmentStore store, BackgroundExecutor executor, NodeMetrics metrics)
    {
        _store = store;
        _executor = executor;
        _metrics = metrics;
        Receive<Next>(_ => ScrubNext());
        Receive<Scrubbed>(Report);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Wait(_store.Limits.ScrubInterval < _firstDelay ? _store.Limits.ScrubInterval : _firstDelay);
    }

    private void ScrubNext()
    {
        var segments = _store.Newest;
        _end ??= segments.Count == 0 ? default : segments[^1].Last;      // later segments were verified when they were written
        var end = _end.Value;
        var next = segments.FirstOrDefault(segment => segment.Last.CompareTo(_scrubbedTo) > 0 && segment.First.CompareTo(end) <= 0);
        if (next is null)
        {
            _scrubbedTo = default;
            _end = null;
            Wait(_store.Limits.ScrubInterval);
            return;
        }

        _scrubbedTo = next.Last;
        var store = _store;
        _executor.Run("segment scrub", () => Verify(store, next)).PipeTo(
            Self, success: () => new Scrubbed(next, null), failure: cause => new Scrubbed(next, cause));
    }

    private static void Verify(SegmentStore store, SegmentInfo segment)
    {
        using var file = store.Files.Open(segment);
        file.DropCache();                                      // the cache may hold a good copy of a bad sector
        new SegmentReader().Verify(file, segment, store.IsLost);
    }

    private void Report(Scrubbed scrubbed)
    {
        var segment = scrubbed.Segment;
        _metrics.ScrubbedBytes.Add(segment.Bytes);
        if (scrubbed.Failure is DamagedFileException damage && _store.Newest.Any(listed => listed.Name == segment.Name))      // else it was deleted meanwhile
        {
            _log.Error("the scrub found a damaged segment, which the next checkpoint writes again if its values can still be read: {0}", damage.Message);
            _metrics.DamagedSegments.Add();
            _store.ReportDamage(damage.Path);
        }
        else if (scrubbed.Failure is { } failure and not DamagedFileException)
        {
            _log.Warning("failed to scrub segment {0}: {1}", segment.Name, failure.Message);
        }

        Wait(TimeSpan.FromSeconds((double)segment.Bytes / _store.Limits.ScrubBytesPerSecond));
    }

    private void Wait(TimeSpan time) => Timers.StartSingleTimer(nameof(Next), new Next(), time);

    private sealed record Next;

    private sealed record Scrubbed(SegmentInfo Segment, Exception? Failure);
}
