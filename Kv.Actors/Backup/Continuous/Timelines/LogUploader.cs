using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Follows the end of the member's timeline, and appends the applied entries when it is this member's turn. One call at a time.</summary>
/// <remarks>A listing costs as much as an upload. So while the timeline grows, the members follow the uploader's reports, and list only now and then.</remarks>
internal sealed class LogUploader(BackupSource source)
{
    /// <summary>Upload intervals between two listings, unless the timeline stalls or a request fails.</summary>
    public const int ListingIntervals = 30;

    /// <summary>An object ends with the entry that reaches this size, which leaves it within a pooled array of 8 MiB.</summary>
    private static readonly long _maxBodyBytes = Math.Min(6 << 20, MemoryBudget.OfProcess.LogBytes / 8);

    /// <summary>The uploads that a report names. A member that has missed more of them lists the timeline.</summary>
    private const int ReportedUploads = 16;

    /// <summary>Rounds differ in size. If each freed the arrays that it has not reused, the next would allocate large objects again.</summary>
    private static readonly TimeSpan _spareLifetime = TimeSpan.FromMinutes(1);

    private readonly UploadTurn _turn = new(source.Self, source.Settings.UploadInterval);
    private readonly LogContent.Writer _writer = new();
    private readonly MonotonicTime _started = source.Now;
    private volatile TimelineTip? _tip;
    private volatile LogObject[] _uploads = [];
    private ulong _appliedBefore;
    private MonotonicTime? _listed;
    private MonotonicTime _freedSpare = source.Now;

    /// <summary>The end of the timeline as far as it is known, also after a failure; null before the first listing. Readable from any thread.</summary>
    public TimelineTip? Tip => _tip;

    /// <summary>The last objects that this member has uploaded in a row, oldest first. Readable from any thread.</summary>
    public IReadOnlyList<LogObject> Uploads => _uploads;

    /// <summary>Whether the member has applied entries that it has not seen in the timeline.</summary>
    public bool HasPending => source.Root.AppliedIndex > (_tip?.Newest?.Index ?? 0);

    /// <summary>Updates the tip, and uploads the entries that are pending now.</summary>
    /// <param name="surveyed">A tip that was listed again, and so knows newer bases and deleted objects; null for none.</param>
    /// <param name="isLast">Whether the member is stopping. It then uploads out of turn, because the others may be stopping too.</param>
    /// <returns>Whether it has left a gap.</returns>
    /// <exception cref="IOException">The store has failed.</exception>
    /// <exception cref="InvalidDataException">The key file cannot be used.</exception>
    public async Task<bool> RunAsync(TimelineTip? surveyed, bool isLast, CancellationToken cancel)
    {
        try
        {
            _listed = surveyed is null && !isLast ? _listed : null;
            var timeline = await FindTimelineAsync(surveyed, cancel).ConfigureAwait(false);
            RequireKeyIfOthersEncrypt();
            return timeline is not null && await UploadAsync(timeline, isLast, cancel).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            _turn.Failed();
            _listed = null;
            throw;
        }
    }

    /// <summary>Updates the tip. If the timeline has entries that the cluster has lost, the member leaves it alone and moves to the next one.</summary>
    /// <returns>Null if the member is behind the timeline, and cannot find out why.</returns>
    private async Task<Timeline?> FindTimelineAsync(TimelineTip? surveyed, CancellationToken cancel)
    {
        var lineage = new TimelineName(source.Member.Status.Cluster, source.Root.Lineage.Id, 0);
        TimelineTip? known = null;
        if (_tip is { } own && own.Timeline with { Number = 0 } == lineage)
        {
            known = surveyed?.Timeline == own.Timeline ? surveyed : own;
        }

        var name = known?.Timeline ?? await FindNewestAsync(lineage, cancel).ConfigureAwait(false);
        while (true)
        {
            var timeline = await source.OpenAsync(name, cancel).ConfigureAwait(false);
            var tip = FollowReports(known) ?? await ListAsync(timeline, known, cancel).ConfigureAwait(false);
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

    /// <summary>Keeps a forgotten flag from publishing the store. The failure also stops this member's bases.</summary>
    private void RequireKeyIfOthersEncrypt()
    {
        if (source.Key != BackupKeys.NoKey)
        {
            return;
        }

        var now = source.Now;
        var isBaseEncrypted = _tip?.Base is { Segments.Key: not BackupKeys.NoKey };

        // A replica's key must not stop a backup that has no encryption to lose.
        var reports = source.Peers.Current(now).Where(report => isBaseEncrypted || !source.Root.Members.IsReplica(new NodeId(report.Member)));
        var keys = reports.Select(static report => report.Key).OfType<uint>().ToList();
        var awaitsReports = keys.Count == 0 && source.Root.Members.Count > 1 && now.Since(_started) < PeerBackups.Lifetime;
        if (keys.Exists(static key => key != BackupKeys.NoKey))
        {
            throw new InvalidDataException("this member uploads nothing, because other members encrypt the backup: give it the same --backup-key-file");
        }

        if (isBaseEncrypted && awaitsReports)
        {
            throw new InvalidDataException(
                "the backup is encrypted, and this member does not encrypt (--backup-key-file): it waits up to a minute to learn whether the others still do");
        }
    }

    /// <returns>Null if a listing is due.</returns>
    private TimelineTip? FollowReports(TimelineTip? known)
    {
        var now = source.Now;
        var wasListedRecently = _listed is { } listed && now.Since(listed) < source.Settings.UploadInterval * ListingIntervals;
        if (known is null || !wasListedRecently)
        {
            return null;
        }

        var followed = source.Peers.Follow(known, source.Self, now);
        return _turn.HasStalled(followed?.Tail, now) ? null : followed;
    }

    private async Task<TimelineTip> ListAsync(Timeline timeline, TimelineTip? known, CancellationToken cancel)
    {
        _listed = source.Now;
        if (known is not null)
        {
            return await known.RefreshAsync(timeline, cancel).ConfigureAwait(false);
        }

        _uploads = [];
        var bases = await timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        return await TimelineTip.ReadAsync(timeline, bases, cancel).ConfigureAwait(false);
    }

    /// <summary>Finds the lineage's timeline with the highest number, which is at least that of <paramref name="least"/>.</summary>
    private async Task<TimelineName> FindNewestAsync(TimelineName least, CancellationToken cancel) =>
        (await Timeline.ListAsync(source.Store, cancel).ConfigureAwait(false))
            .Where(name => name with { Number = least.Number } == least).Append(least).MaxBy(static name => name.Number);

    private async Task<bool> UploadAsync(Timeline timeline, bool isLast, CancellationToken cancel)
    {
        var (tip, root) = (_tip!, source.Root);
        var uploaded = tip.Newest?.Index ?? 0;
        FreeSpareIfDue();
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
        var followsNoState = hasGap || tip.Newest is null;
        var mayUpload = isLast ? !followsNoState : _turn.IsMine(tip.Tail, root.Members, canContinue: !hasGap, source.Now);
        if (!mayUpload)
        {
            return false;
        }

        // Entries before the next base are of no use if they follow no state. The last one is uploaded to show which member continues.
        var (next, previous) = followsNoState ? (last, "") : (uploaded + 1, tip.Tail?.Name ?? tip.Base!.Name);
        while (next <= last && await UploadAsync(timeline, root, next, last, previous, cancel).ConfigureAwait(false) is { } log)
        {
            var inRow = _uploads is [.., var before] && before == tip.Tail ? _uploads : [];
            _uploads = [.. inRow.TakeLast(ReportedUploads - 1), log];
            _tip = tip = tip.With(log);
            source.Log.Trim(log.Last.Index);
            (next, previous) = (log.Last.Index + 1, log.Name);
        }

        return hasGap;
    }

    private void FreeSpareIfDue()
    {
        var now = source.Now;
        if (now.Since(_freedSpare) >= _spareLifetime)
        {
            _freedSpare = now;
            source.Log.FreeSpare();
        }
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
                return entry.Index < last && _writer.Bytes < _maxBodyBytes;
            });
            return _writer.Last.Index == 0 ? null : _writer.Finish();
        }
    }
}
