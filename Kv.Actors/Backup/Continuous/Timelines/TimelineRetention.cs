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
        var outsidePeriod = bases.TakeWhile(stored => stored.Position.Time <= start || stored.Position.Time > time).ToList();
        var expiredByAge = outsidePeriod.FindLastIndex(stored => stored.Position.Time <= start);
        var basesPerPeriod = Math.Floor(settings.Retention / settings.BaseInterval);
        var expiredByCount = bases.Count - 1 - basesPerPeriod;
        return (int)Math.Max(0, Math.Min(expiredByAge, expiredByCount));
    }

    /// <summary>Deletes expired objects and unused segments. It must not run while this member uploads a base.</summary>
    /// <param name="uploadsLog">Whether this member uploads the log. That member also deletes bases, log objects and the segments of removed members.</param>
    /// <param name="time">In milliseconds since 1970.</param>
    /// <returns>Why expired bases were kept; null if none was.</returns>
    /// <exception cref="IOException">The store has failed.</exception>
    public async Task<string?> SweepAsync(Timeline timeline, bool uploadsLog, MemberSet members, long time, CancellationToken cancel)
    {
        var parts = await timeline.ListAsync(BackupNames.Segments, "", cancel).ConfigureAwait(false);
        var bases = await timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        string? whyKept = null;
        if (uploadsLog && bases.Count > 0)
        {
            var expired = CountExpired(bases, settings, time);
            var sizes = Timeline.ReadableSizes(parts);
            while (expired > 0)
            {
                var isOldestKeptComplete = await IsCompleteAsync(timeline, bases[expired], sizes, cancel).ConfigureAwait(false);
                if (isOldestKeptComplete)
                {
                    break;
                }

                // Without its key, a base is only waiting for its own expiry after a change of keys.
                if (timeline.Keys.Has(bases[expired].Segments.Key))
                {
                    whyKept ??= $"{timeline.Location}/{bases[expired].Name} is incomplete, damaged or archived, so the bases before it are kept";
                }

                expired--;
            }

            _mayHaveOldLog |= expired > 0;
            await timeline.DeleteAsync(bases.Take(expired).Select(static stored => stored.Name), cancel).ConfigureAwait(false);
            bases.RemoveRange(0, expired);
            await DeleteLogBeforeAsync(timeline, bases[0], cancel).ConfigureAwait(false);
            await DeleteOldChecksAsync(timeline, time, cancel).ConfigureAwait(false);
        }

        foreach (var folder in parts.GroupBy(static part => SegmentFolder.Of(part.Name), static part => part.Name))
        {
            if (folder.Key is not { } owned)
            {
                continue;
            }

            var maySweep = owned.Member == self;
            if (!maySweep && uploadsLog && members.WasRemoved(owned.Member))
            {
                maySweep = await IsLongGoneAsync(timeline, owned.Member, bases, cancel).ConfigureAwait(false);
            }

            if (!maySweep)
            {
                continue;
            }

            var used = await FindUsedAsync(timeline, bases.Where(stored => stored.Segments == owned), cancel).ConfigureAwait(false);
            if (used is not null)
            {
                await timeline.DeleteAsync(folder.Where(name => !used.Contains(name)), cancel).ConfigureAwait(false);
            }
        }

        foreach (var deleted in _segmentsOfBase.Keys.Except(bases.Select(static stored => stored.Name)).ToList())
        {
            _segmentsOfBase.Remove(deleted);
        }

        return whyKept;
    }

    /// <summary>Whether a member was removed before the oldest base. One that was removed recently may not know it, and still be uploading a base.</summary>
    private static async Task<bool> IsLongGoneAsync(Timeline timeline, NodeId member, List<BaseObject> bases, CancellationToken cancel)
    {
        if (bases.Count == 0)
        {
            return false;
        }

        var oldest = await timeline.ReadAsync(bases[0], cancel).ConfigureAwait(false);
        return oldest.Members.WasRemoved(member);
    }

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

    /// <summary>Checks stay as long as other objects, although only the newest is used: a bucket with a lock refuses to delete younger ones.</summary>
    private async Task DeleteOldChecksAsync(Timeline timeline, long time, CancellationToken cancel)
    {
        if (settings.Retention == TimeSpan.Zero)
        {
            return;
        }

        var checks = await timeline.ListChecksAsync("", cancel).ConfigureAwait(false);
        var expired = checks.SkipLast(1).Where(check => Math.Abs(time - check.Time) > settings.Retention.TotalMilliseconds);
        await timeline.DeleteAsync(expired.Select(static check => check.Name), cancel).ConfigureAwait(false);
    }

    private async Task<bool> IsCompleteAsync(Timeline timeline, BaseObject stored, Dictionary<string, long> sizes, CancellationToken cancel)
    {
        _segmentsOfBase.Remove(stored.Name);                   // the manifest may have been damaged since it was read
        var segments = await ReadSegmentsAsync(timeline, stored, cancel).ConfigureAwait(false);
        if (segments is null)
        {
            return false;
        }

        var parts = segments.SelectMany(stored.Segments.PartsOf);
        return parts.All(part => sizes.GetValueOrDefault(part.Name) == part.Bytes);
    }

    /// <returns>The names of the parts that bases list; null if one of them cannot be read.</returns>
    private async Task<HashSet<string>?> FindUsedAsync(Timeline timeline, IEnumerable<BaseObject> bases, CancellationToken cancel)
    {
        var used = new HashSet<string>();
        foreach (var stored in bases)
        {
            var segments = await ReadSegmentsAsync(timeline, stored, cancel).ConfigureAwait(false);
            if (segments is null)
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
                segments = [.. content.Segments.Select(static segment => segment with { Dead = DeadRecords.None })];
                _segmentsOfBase[stored.Name] = segments;
            }

            return segments;
        }
        catch (UnusableObjectException)
        {
            return null;                                       // its key may only be missing on this member, so everything that it may need stays
        }
    }
}
