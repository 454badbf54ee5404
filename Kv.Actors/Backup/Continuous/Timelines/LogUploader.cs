using Kv.Actors.State;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Follows the end of the member's timeline, and appends the applied entries when it is this member's turn. One call at a time.</summary>
internal sealed class LogUploader(BackupSource source)
{
    /// <summary>An object ends with the entry that reaches this size, which leaves it within a pooled array of 8 MiB.</summary>
    private const int MaxBodyBytes = 6 << 20;

    private readonly UploadTurn _turn = new(source.Self, source.Settings.UploadInterval);
    private readonly LogContent.Writer _writer = new();
    private volatile TimelineTip? _tip;
    private ulong _appliedBefore;

    /// <summary>The end of the timeline as far as it is known, also after a failure; null before the first listing. Readable from any thread.</summary>
    public TimelineTip? Tip => _tip;

    /// <summary>Whether the member has applied entries that it has not seen in the timeline.</summary>
    public bool HasPending => source.Root.AppliedIndex > (_tip?.Newest?.Index ?? 0);

    /// <summary>Lists the new objects, and uploads the entries that are pending now.</summary>
    /// <param name="surveyed">A tip that was listed again, and so knows newer bases and deleted objects; null for none.</param>
    /// <param name="isLast">Whether the member is stopping. It then uploads out of turn, because the others may be stopping too.</param>
    /// <returns>Whether it has left a gap.</returns>
    /// <exception cref="IOException">The store has failed.</exception>
    /// <exception cref="InvalidDataException">The key file cannot be used.</exception>
    public async Task<bool> RunAsync(TimelineTip? surveyed, bool isLast, CancellationToken cancel)
    {
        try
        {
            var timeline = await FindTimelineAsync(surveyed, cancel).ConfigureAwait(false);
            return timeline is not null && await UploadAsync(timeline, isLast, cancel).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            _turn.Failed();
            throw;
        }
    }

    /// <summary>Updates the tip. If the timeline has entries that the cluster has lost, the member leaves it alone and moves to the next one.</summary>
    /// <returns>Null if the member is behind the timeline, and cannot find out why.</returns>
    private async Task<Timeline?> FindTimelineAsync(TimelineTip? surveyed, CancellationToken cancel)
    {
        var lineage = new TimelineName(source.Member.Status.Cluster, source.Root.Lineage.Id, 0);
        var known = _tip is { } own && own.Timeline with { Number = 0 } == lineage ? (surveyed?.Timeline == own.Timeline ? surveyed : own) : null;
        var name = known?.Timeline ?? await FindNewestAsync(lineage, cancel).ConfigureAwait(false);
        while (true)
        {
            var timeline = await source.OpenAsync(name, cancel).ConfigureAwait(false);
            var tip = known is null
                ? await TimelineTip.ReadAsync(timeline, await timeline.ListBasesAsync(cancel).ConfigureAwait(false), cancel).ConfigureAwait(false)
                : await known.RefreshAsync(timeline, cancel).ConfigureAwait(false);
            var root = tip.Newest?.Index > source.Root.AppliedIndex ? await source.ReadLinearizableAsync(cancel).ConfigureAwait(false) : source.Root;
            if (root is null)
            {
                return null;
            }

            if (!(tip.Newest?.Index > root.AppliedIndex) && !tip.Contradicts(root))
            {
                _tip = tip;
                return timeline;
            }

            (known, name) = (null, await FindNewestAsync(name with { Number = name.Number + 1 }, cancel).ConfigureAwait(false));
        }
    }

    /// <summary>Finds the lineage's timeline with the highest number, which is at least that of <paramref name="least"/>.</summary>
    private async Task<TimelineName> FindNewestAsync(TimelineName least, CancellationToken cancel) =>
        (await Timeline.ListAsync(source.Store, cancel).ConfigureAwait(false))
            .Where(name => name with { Number = least.Number } == least).Append(least).MaxBy(static name => name.Number);

    private async Task<bool> UploadAsync(Timeline timeline, bool isLast, CancellationToken cancel)
    {
        var (tip, root) = (_tip!, source.Root);
        var uploaded = tip.Newest?.Index ?? 0;
        source.Log.FreeSpare();
        source.Log.Trim(uploaded);
        if (uploaded >= _appliedBefore)
        {
            _turn.CaughtUp();
        }

        _appliedBefore = root.AppliedIndex;
        if (source.Log.Range is not var (first, last) || first > root.AppliedIndex || (last = Math.Min(last, root.AppliedIndex)) <= uploaded)
        {
            _turn.Idle();
            return false;
        }

        var hasGap = tip.Newest is not null && first > uploaded + 1;
        if (isLast ? hasGap || tip.Newest is null : !_turn.IsMine(tip.Tail, root.Members, canContinue: !hasGap, source.Now))
        {
            return false;
        }

        // Entries before the next base are of no use if they follow no state. The last one is uploaded to show which member continues.
        var (next, previous) = hasGap || tip.Newest is null ? (last, "") : (uploaded + 1, tip.Tail?.Name ?? tip.Base!.Name);
        while (next <= last && await UploadAsync(timeline, root, next, last, previous, cancel).ConfigureAwait(false) is { } log)
        {
            _tip = tip = tip.With(log);
            source.Log.Trim(log.Last.Index);
            (next, previous) = (log.Last.Index + 1, log.Name);
        }

        return hasGap;
    }

    /// <returns>Null if the first entry has been dropped meanwhile.</returns>
    private async Task<LogObject?> UploadAsync(Timeline timeline, StoreRoot root, ulong first, ulong last, string previous, CancellationToken cancel)
    {
        using var buffer = await source.Shared.Executor.Run("backup log", Encode, cancel).ConfigureAwait(false);
        if (buffer is null)
        {
            return null;
        }

        var end = _writer.Last;
        var position = new BackupPosition(end.Index, root.Terms.ElectionAt(end.Index), end.Revision, end.Time);
        var log = new LogObject(first, position, source.Self, buffer.Whole.Length);
        await timeline.WriteAsync(log.Name, buffer, cancel).ConfigureAwait(false);
        source.Shared.Metrics.ContinuousBackup.UploadedBytes.Add(log.Bytes);
        return log;

        ObjectBuffer? Encode()
        {
            _writer.Begin(previous, root.Terms.ElectionAt(first - 1));
            source.Log.Read(first, (in entry, data) =>
            {
                _writer.Add(entry, data);
                return entry.Index < last && _writer.Bytes < MaxBodyBytes;
            });
            return _writer.Last.Index == 0 ? null : _writer.Finish();
        }
    }
}
