using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Incremental;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Deletes the objects of the member's own timeline that no restore within the retention needs. One call at a time.</summary>
/// <remarks>Bases go first, then the log and the segments that only they needed. After an interruption, every remaining base is complete.</remarks>
internal sealed class TimelineRetention(ContinuousBackupSettings settings, NodeId self)
{
    private readonly Dictionary<string, SegmentInfo[]> _segmentsOfBase = [];
    private bool _mayHaveOldLog = true;

    /// <summary>Returns how many of the oldest bases have expired.</summary>
    /// <remarks>
    /// The last base before the retention period stays, because the start of the period is restored from it. As many bases stay as the schedule produces in
    /// that period, so a clock that jumps forward does not delete them. A base with a time in the future expires with the next one.
    /// </remarks>
    /// <param name="bases">Oldest first.</param>
    /// <param name="time">In milliseconds since 1970.</param>
    public static int CountExpired(IReadOnlyList<BaseObject> bases, ContinuousBackupSettings settings, long time)
    {
        if (settings.Retention == TimeSpan.Zero)
        {
            return 0;
        }

        var start = time - (long)settings.Retention.TotalMilliseconds;
        var last = bases.TakeWhile(stored => stored.Position.Time <= start || stored.Position.Time > time).ToList()
            .FindLastIndex(stored => stored.Position.Time <= start);
        return (int)Math.Max(0, Math.Min(last, bases.Count - 1 - Math.Floor(settings.Retention / settings.BaseInterval)));
    }

    /// <summary>Deletes expired objects and unused segments. It must not run while this member uploads a base.</summary>
    /// <param name="uploadsLog">Whether this member uploads the log. That member also deletes bases, log objects and the segments of removed members.</param>
    /// <param name="time">In milliseconds since 1970.</param>
    /// <exception cref="IOException">The store has failed.</exception>
    public async Task SweepAsync(Timeline timeline, bool uploadsLog, MemberSet members, long time, CancellationToken cancel)
    {
        var parts = await timeline.ListAsync(BackupNames.Segments, "", cancel).ConfigureAwait(false);
        var bases = await timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        if (uploadsLog && bases.Count > 0)
        {
            var expired = CountExpired(bases, settings, time);
            var sizes = parts.ToDictionary(static part => part.Name, static part => part.Bytes - ObjectEnvelope.Overhead);
            while (expired > 0 && !await IsCompleteAsync(timeline, bases[expired], sizes, cancel).ConfigureAwait(false))
            {
                expired--;
            }

            _mayHaveOldLog |= expired > 0;
            await timeline.DeleteAsync(bases.Take(expired).Select(static stored => stored.Name), cancel).ConfigureAwait(false);
            bases.RemoveRange(0, expired);
            await DeleteLogBeforeAsync(timeline, bases[0], cancel).ConfigureAwait(false);
        }

        foreach (var folder in parts.GroupBy(static part => SegmentFolder.Of(part.Name), static part => part.Name))
        {
            if (folder.Key is { } owned
                && (owned.Member == self
                    || (uploadsLog && members.WasRemoved(owned.Member) && await IsLongGoneAsync(timeline, owned.Member, bases, cancel).ConfigureAwait(false)))
                && await FindUsedAsync(timeline, bases.Where(stored => stored.Segments == owned), cancel).ConfigureAwait(false) is { } used)
            {
                await timeline.DeleteAsync(folder.Where(name => !used.Contains(name)), cancel).ConfigureAwait(false);
            }
        }

        foreach (var deleted in _segmentsOfBase.Keys.Except(bases.Select(static stored => stored.Name)).ToList())
        {
            _segmentsOfBase.Remove(deleted);
        }
    }

    /// <summary>Whether a member was removed before the oldest base. One that was removed recently may not know it, and still be uploading a base.</summary>
    private static async Task<bool> IsLongGoneAsync(Timeline timeline, NodeId member, List<BaseObject> bases, CancellationToken cancel) =>
        bases is [var oldest, ..] && (await timeline.ReadAsync(oldest, cancel).ConfigureAwait(false)).Members.WasRemoved(member);

    private async Task DeleteLogBeforeAsync(Timeline timeline, BaseObject oldest, CancellationToken cancel)
    {
        if (_mayHaveOldLog)
        {
            var log = await timeline.ListLogAsync("", cancel).ConfigureAwait(false);
            var unused = log.SkipLast(1).Where(stored => stored.Last.Index < oldest.Position.Index);
            await timeline.DeleteAsync(unused.Select(static stored => stored.Name), cancel).ConfigureAwait(false);
            _mayHaveOldLog = false;
        }
    }

    private async Task<bool> IsCompleteAsync(Timeline timeline, BaseObject stored, Dictionary<string, long> sizes, CancellationToken cancel)
    {
        _segmentsOfBase.Remove(stored.Name);                   // the manifest may have been damaged since it was read
        return await ReadSegmentsAsync(timeline, stored, cancel).ConfigureAwait(false) is { } segments
            && segments.SelectMany(stored.Segments.PartsOf).All(part => sizes.GetValueOrDefault(part.Name) == part.Bytes);
    }

    /// <returns>The names of the parts that bases list; null if one of them cannot be read.</returns>
    private async Task<HashSet<string>?> FindUsedAsync(Timeline timeline, IEnumerable<BaseObject> bases, CancellationToken cancel)
    {
        var used = new HashSet<string>();
        foreach (var stored in bases)
        {
            if (await ReadSegmentsAsync(timeline, stored, cancel).ConfigureAwait(false) is not { } segments)
            {
                return null;
            }

            used.UnionWith(segments.SelectMany(stored.Segments.PartsOf).Select(static part => part.Name));
        }

        return used;
    }

    private async Task<SegmentInfo[]?> ReadSegmentsAsync(Timeline timeline, BaseObject stored, CancellationToken cancel)
    {
        try
        {
            if (!_segmentsOfBase.TryGetValue(stored.Name, out var segments))
            {
                var content = await timeline.ReadAsync(stored, cancel).ConfigureAwait(false);
                _segmentsOfBase[stored.Name] = segments = [.. content.Segments.Select(static segment => segment with { Dead = DeadRecords.None })];
            }

            return segments;
        }
        catch (UnusableObjectException)
        {
            return null;                                       // its key may only be missing on this member, so everything that it may need stays
        }
    }
}
