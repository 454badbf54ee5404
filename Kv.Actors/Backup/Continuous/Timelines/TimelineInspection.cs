using Kv.Persistence.Io;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Finds the states of a timeline that can be restored, and its unusable objects. It changes nothing, and members may upload meanwhile.</summary>
/// <remarks>Objects that no restore needs are not checked, because a member may delete them at any moment. An instance is used once.</remarks>
internal sealed class TimelineInspection(Timeline timeline)
{
    /// <summary>The number of objects that are downloaded at the same time. Most have at most <see cref="SegmentFolder.PartBytes"/>.</summary>
    private const int ParallelReads = 16;

    private readonly Dictionary<string, string> _unusable = [];
    private readonly Dictionary<BaseObject, SegmentPart[]> _parts = [];
    private List<BaseObject> _bases = [];
    private List<LogObject> _log = [];
    private BaseContent? _newestBase;
    private long _baseBytes;

    /// <summary>Reads the names and the manifests. This finds missing objects and segments of the wrong size, but no other damage.</summary>
    /// <exception cref="IOException">The store has failed.</exception>
    public async Task<TimelineReport> ListAsync(CancellationToken cancel)
    {
        await ReadListingAsync(cancel).ConfigureAwait(false);
        await ForgetExpiredAsync(cancel).ConfigureAwait(false);
        return await ReportAsync(FindRanges(_bases), cancel).ConfigureAwait(false);
    }

    /// <summary>Also downloads and verifies the segments and the log, and replays the newest range from its last base.</summary>
    /// <param name="scratch">A directory with room for the segments of a base.</param>
    /// <exception cref="IOException">The store or the disk has failed, or the disk is too small.</exception>
    public async Task<TimelineReport> VerifyAsync(IDisk disk, string scratch, CancellationToken cancel)
    {
        await ReadListingAsync(cancel).ConfigureAwait(false);
        await CheckAllAsync(_parts.Values.SelectMany(static parts => parts).Distinct(), part => timeline.VerifyAsync(part, cancel)).ConfigureAwait(false);
        if (_bases.Find(HasKey) is { } first)
        {
            await CheckAllAsync(_log.Where(log => log.Last.Index > first.Position.Index), log => timeline.ReadAsync(log, cancel)).ConfigureAwait(false);
        }

        await ForgetExpiredAsync(cancel).ConfigureAwait(false);
        (long, long)? replayed = null;
        while (replayed is null && FindRanges(_bases.Where(HasKey)) is [.., var newest])
        {
            replayed = await TryReplayAsync(newest, disk, scratch, cancel).ConfigureAwait(false);
        }

        return await ReportAsync(FindRanges(_bases.Where(HasKey)), cancel).ConfigureAwait(false) with { Replayed = replayed };
    }

    private bool HasKey(BaseObject stored) => timeline.Keys.Has(stored.Segments.Key);

    private IEnumerable<string> ObjectsOf(BaseObject stored) => _parts.GetValueOrDefault(stored, []).Select(static part => part.Name).Prepend(stored.Name);

    private List<BackupRange> FindRanges(IEnumerable<BaseObject> bases) =>
        BackupRange.Of([.. bases.Where(stored => !ObjectsOf(stored).Any(_unusable.ContainsKey))], _log.FindAll(log => !_unusable.ContainsKey(log.Name)));

    private void Note(UnusableObjectException unusable) => _unusable.TryAdd(unusable.Name, unusable.Message);

    /// <summary>Lists the bases first, because a base is uploaded after its segments.</summary>
    private async Task ReadListingAsync(CancellationToken cancel)
    {
        var manifests = await timeline.ListAsync(BackupNames.Bases, "", cancel).ConfigureAwait(false);
        var segments = await timeline.ListAsync(BackupNames.Segments, "", cancel).ConfigureAwait(false);
        _log = await timeline.ListLogAsync("", cancel).ConfigureAwait(false);
        _bases = [.. manifests.Select(static entry => BaseObject.TryParse(entry.Name)).OfType<BaseObject>()];
        _baseBytes = manifests.Concat(segments).Sum(static entry => entry.Bytes);
        var sizes = segments.ToDictionary(static entry => entry.Name, static entry => entry.Bytes);
        foreach (var stored in _bases.Where(HasKey))
        {
            if (await TryReadAsync(timeline.ReadAsync(stored, cancel)).ConfigureAwait(false) is { } content)
            {
                (_newestBase, _parts[stored]) = (content, [.. content.Segments.SelectMany(stored.Segments.PartsOf)]);
            }
        }

        foreach (var part in _parts.Values.SelectMany(static parts => parts))
        {
            var (exists, expected) = (sizes.TryGetValue(part.Name, out var bytes), part.Bytes + ObjectEnvelope.Overhead);
            if (bytes != expected)
            {
                Note(timeline.Unusable(part.Name, exists ? Invariant($"it has {bytes} bytes instead of {expected}") : "it is missing"));
            }
        }
    }

    private async Task<T?> TryReadAsync<T>(Task<T> read)
        where T : class
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (UnusableObjectException unusable)
        {
            Note(unusable);
            return null;
        }
    }

    /// <summary>Reads objects, and continues after an unusable one.</summary>
    private async Task CheckAllAsync<T>(IEnumerable<T> objects, Func<T, Task> read)
    {
        async Task<UnusableObjectException?> CheckAsync(T stored)
        {
            try
            {
                await read(stored).ConfigureAwait(false);
                return null;
            }
            catch (UnusableObjectException unusable)
            {
                return unusable;
            }
        }

        foreach (var batch in objects.Chunk(ParallelReads))
        {
            foreach (var unusable in (await Task.WhenAll(batch.Select(CheckAsync)).ConfigureAwait(false)).OfType<UnusableObjectException>())
            {
                Note(unusable);
            }
        }
    }

    /// <summary>Objects that the retention has deleted since the listing are not missing. It deletes a base before the objects that it needs.</summary>
    private async Task ForgetExpiredAsync(CancellationToken cancel)
    {
        var remaining = (await timeline.ListBasesAsync(cancel).ConfigureAwait(false)).ToHashSet();
        _bases = _bases.FindAll(remaining.Contains);
        var needed = _bases.SelectMany(ObjectsOf).ToHashSet();
        needed.UnionWith(_log.Where(log => _bases is [var oldest, ..] && log.Last.Index > oldest.Position.Index).Select(static log => log.Name));
        foreach (var name in _unusable.Keys.Where(name => !needed.Contains(name)).ToList())
        {
            _unusable.Remove(name);
        }
    }

    /// <returns>Null after it has noted another object of the range as unusable.</returns>
    private async Task<(long Revision, long Keys)?> TryReplayAsync(BackupRange range, IDisk disk, string scratch, CancellationToken cancel)
    {
        try
        {
            using var state = await new TimelineRestore(disk, scratch, new RestoreTarget(timeline, range, range.End, range.End)).RunAsync(cancel)
                .ConfigureAwait(false);
            return (state.Root.Kv.CurrentRevision, state.Root.Kv.Stats.Keys);
        }
        catch (Exception failure) when (failure is InvalidDataException or DamagedFileException)
        {
            Note(failure.InnerException is UnusableObjectException unusable && !_unusable.ContainsKey(unusable.Name)
                ? unusable
                : timeline.Unusable(range.Bases[^1].Name, $"it cannot be restored: {failure.Message}"));
            return null;
        }
    }

    private async Task<TimelineReport> ReportAsync(List<BackupRange> found, CancellationToken cancel)
    {
        var ranges = new List<TimelineReport.Range>();
        foreach (var range in found)
        {
            var later = _log.Find(log => log.Last.Index > range.End.Index);
            var hasGap = later is not null || _bases[^1].Position.Index > range.End.Index;
            ranges.Add(new(range.Start, range.End, range.Bases.Count, hasGap ? await ExplainGapAsync(range, later, cancel).ConfigureAwait(false) : null));
        }

        var keys = _bases.Select(static stored => stored.Segments.Key).Distinct().ToList();
        var problems = keys.Where(key => !timeline.Keys.Has(key)).Select(DescribeMissingKey).Concat(_unusable.Values.Order(StringComparer.Ordinal));
        problems = _bases.Count == 0 && _log.Count > 0 ? problems.Append(TimelineChoice.WhyNoBase(timeline)) : problems;
        return new TimelineReport(timeline.Name, timeline.Location, ranges, [.. problems])
        {
            NewestBase = _newestBase,
            Keys = keys,
            Bases = (_bases.Count, _baseBytes),
            Log = (_log.Count, _log.Sum(static log => log.Bytes)),
        };
    }

    /// <summary>Explains the end of a range. If the object after a gap names its predecessor, that has existed, and is noted as missing.</summary>
    /// <param name="later">The first log object that ends after the range; null if only a base follows.</param>
    private async Task<string> ExplainGapAsync(BackupRange range, LogObject? later, CancellationToken cancel)
    {
        const string NotUploaded = "the changes could not be uploaded in time";
        if (later is null)
        {
            return NotUploaded;
        }

        if (BackupRange.Continues(later, range.End))
        {
            return $"{later.Name} cannot be used";
        }

        if (!HasKey(range.Bases[^1]) || await TryReadAsync(timeline.ReadAsync(later, cancel)).ConfigureAwait(false) is not { Previous: var previous })
        {
            return $"the objects before {later.Name} are missing, or were never uploaded";
        }

        if (previous.Length == 0 || _bases.Exists(stored => stored.Name == previous))
        {
            return NotUploaded;
        }

        Note(timeline.Unusable(previous, "it is missing"));
        return $"{previous} is missing";
    }

    private string DescribeMissingKey(uint key) =>
        $"{timeline.Location}/{_bases.FindLast(stored => stored.Segments.Key == key)!.Name} and the objects like it cannot be read: "
        + timeline.Keys.WhyMissing(key);
}
