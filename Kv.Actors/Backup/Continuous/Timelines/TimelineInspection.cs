using Kv.Actors.Model;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Finds the states of a timeline that can be restored, and its unusable objects. It changes nothing, and members may upload meanwhile.</summary>
/// <remarks>Objects that no restore needs are not checked, because a member may delete them at any moment. An instance is used once.</remarks>
internal sealed class TimelineInspection(Timeline timeline)
{
    /// <summary>The number of objects that are downloaded at the same time. Most have at most <see cref="SegmentFolder.PartBytes"/>.</summary>
    private static readonly int _parallelReads = (int)Math.Max(1, MemoryBudget.OfProcess.ValueBytes / SegmentFolder.PartBytes);

    private readonly Dictionary<string, string> _unusable = [];
    private readonly Dictionary<BaseObject, SegmentPart[]> _parts = [];
    private List<BaseObject> _bases = [];
    private List<LogObject> _log = [];
    private BaseContent? _newestBase;
    private BackupCheck? _check;
    private long _baseBytes;

    /// <summary>Reads names and manifests. It finds missing and archived objects, segments of the wrong size, and damage that the cluster knows.</summary>
    /// <exception cref="IOException">The store has failed.</exception>
    public async Task<TimelineReport> ListAsync(CancellationToken cancel)
    {
        var archived = await ReadListingAsync(cancel).ConfigureAwait(false);
        archived.ForEach(name => Note(timeline.Unusable(name, Timeline.Archived)));
        await ForgetExpiredAsync(cancel).ConfigureAwait(false);
        var report = await ReportAsync(FindRanges(_bases), cancel).ConfigureAwait(false);
        return _check?.Problem is { } problem ? report with { Problems = [.. report.Problems, $"the cluster's last check has failed: {problem}"] } : report;
    }

    /// <summary>Also downloads and verifies the segments and the log, and replays the newest range from its last base.</summary>
    /// <param name="scratch">A directory with room for the segments of a base.</param>
    /// <exception cref="IOException">The store or the disk has failed, or the disk is too small.</exception>
    public async Task<TimelineReport> VerifyAsync(IDisk disk, string scratch, CancellationToken cancel)
    {
        await ReadListingAsync(cancel).ConfigureAwait(false);
        var parts = _parts.Values.SelectMany(static parts => parts).Distinct();
        await CheckAllAsync(parts, part => timeline.VerifyAsync(part.Name, cancel)).ConfigureAwait(false);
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

    /// <summary>Lists the checks first and then the bases, because each is uploaded after the objects that it refers to.</summary>
    /// <returns>The names of archived objects. Only a download shows whether the operator has made them readable again.</returns>
    private async Task<List<string>> ReadListingAsync(CancellationToken cancel)
    {
        _check = await timeline.ReadNewestCheckAsync(cancel).ConfigureAwait(false);
        var manifests = await timeline.ListAsync(BackupNames.Bases, "", cancel).ConfigureAwait(false);
        var segments = await timeline.ListAsync(BackupNames.Segments, "", cancel).ConfigureAwait(false);
        var log = await timeline.ListAsync(BackupNames.Log, "", cancel).ConfigureAwait(false);
        _log = [.. log.Select(static entry => LogObject.TryParse(entry.Name, entry.Bytes)).OfType<LogObject>()];
        _bases = [.. manifests.Select(static entry => BaseObject.TryParse(entry.Name)).OfType<BaseObject>()];
        _baseBytes = manifests.Concat(segments).Sum(static entry => entry.Bytes);
        var listed = segments.ToDictionary(static entry => entry.Name);
        foreach (var stored in _bases.Where(HasKey))
        {
            if (await TryReadAsync(timeline.ReadAsync(stored, cancel)).ConfigureAwait(false) is { } content)
            {
                (_newestBase, _parts[stored]) = (content, [.. content.Segments.SelectMany(stored.Segments.PartsOf)]);
            }
        }

        foreach (var part in _parts.Values.SelectMany(static parts => parts))
        {
            ObjectEntry? entry = listed.TryGetValue(part.Name, out var found) ? found : null;
            if (Timeline.WhyUnusable(part, entry) is { } reason and not Timeline.Archived)
            {
                Note(timeline.Unusable(part.Name, reason));
            }
        }

        return [.. manifests.Concat(segments).Concat(log).Where(static entry => entry.IsArchived).Select(static entry => entry.Name)];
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

        foreach (var batch in objects.Chunk(_parallelReads))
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
        var problems = keys.Where(key => !timeline.Keys.Has(key)).Select(DescribeMissingKey).Concat(DescribeUnusable());
        problems = _bases.Count == 0 && _log.Count > 0 ? problems.Append(TimelineChoice.WhyNoBase(timeline)) : problems;
        return new TimelineReport(timeline.Name, timeline.Location, ranges, [.. problems])
        {
            NewestBase = _newestBase,
            Keys = keys,
            Verified = _check?.Verified is { } verified && found.Exists(range => Contains(range, verified.Position)) ? verified : null,
            NotDeleted = _check?.NotDeleted,
            Bases = (_bases.Count, _baseBytes),
            Log = (_log.Count, _log.Sum(static log => log.Bytes)),
        };
    }

    private static bool Contains(BackupRange range, BackupPosition position) => range.Start.Index <= position.Index && position.Index <= range.End.Index;

    /// <summary>Returns a sentence for each unusable object, but only one for all archived ones, of which a lifecycle rule leaves thousands.</summary>
    private List<string> DescribeUnusable()
    {
        var sentences = _unusable.Values.Order(StringComparer.Ordinal);
        var byCause = sentences.ToLookup(static sentence => sentence.EndsWith(Timeline.Archived, StringComparison.Ordinal));
        var archived = byCause[true].ToList();
        List<string> summary = archived.Count > 1 ? [Invariant($"{archived[0]}. The same holds for {archived.Count - 1} more")] : archived;
        return [.. byCause[false], .. summary];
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
