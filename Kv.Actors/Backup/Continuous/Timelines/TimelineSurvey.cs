using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Objects;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Lists the objects that the newest point needs, and finds those that are missing or archived. One call at a time.</summary>
/// <remarks>It downloads only the manifest of a new base, so every member can afford it.</remarks>
internal sealed class TimelineSurvey(NodeId self)
{
    private readonly Dictionary<string, string> _unreadable = [];
    private string? _base;
    private Manifest? _manifest;

    /// <summary>The members in the newest base; null if it has not been read.</summary>
    public MemberSet? BaseMembers => _manifest?.Members;

    /// <summary>The folder of the segments that this member uploads.</summary>
    public SegmentFolder OwnFolder { get; private set; }

    /// <summary>The parts in that folder that are not known to be unusable, each with the size of its payload.</summary>
    public Dictionary<string, long> OwnParts { get; private set; } = [];

    /// <summary>The names of the objects that a download has found to be unusable since the newest base appeared.</summary>
    public IReadOnlyCollection<string> Unreadable => _unreadable.Keys;

    /// <summary>Records damage that a listing does not show. It counts until there is a new base.</summary>
    public void Note(UnusableObjectException unusable) => _unreadable[unusable.Name] = unusable.Message;

    /// <exception cref="IOException">The store has failed.</exception>
    public async Task<NewestPoint> RunAsync(Timeline timeline, CancellationToken cancel)
    {
        var baseEntries = await timeline.ListAsync(BackupNames.Bases, "", cancel).ConfigureAwait(false);
        var bases = baseEntries.Select(static entry => BaseObject.TryParse(entry.Name)).OfType<BaseObject>().ToList();
        var newest = bases.LastOrDefault();
        if (newest?.Name != _base)
        {
            _base = newest?.Name;
            _manifest = null;
            _unreadable.Clear();
        }

        var start = new TimelineTip(timeline.Name, newest);
        var logEntries = await timeline.ListAsync(BackupNames.Log, start.ListedUpTo, cancel).ConfigureAwait(false);
        var log = logEntries.Select(static entry => LogObject.TryParse(entry.Name, entry.Bytes)).OfType<LogObject>().ToList();
        var point = new NewestPoint(start.With(log), bases);

        OwnFolder = new SegmentFolder(self, timeline.Keys.Current);
        var ownEntries = await timeline.ListAsync(OwnFolder.Path, "", cancel).ConfigureAwait(false);
        OwnParts = Timeline.ReadableSizes(ownEntries.Where(entry => !_unreadable.ContainsKey(entry.Name)));
        if (newest is null)
        {
            return point;
        }

        if (!timeline.Keys.Has(newest.Segments.Key))
        {
            return point with { MissingKey = timeline.Unusable(newest.Name, timeline.Keys.WhyMissing(newest.Segments.Key)).Message };
        }

        try
        {
            _manifest ??= await ReadManifestAsync(timeline, newest, cancel).ConfigureAwait(false);
        }
        catch (UnusableObjectException unusable)
        {
            return point with { Damage = unusable.Message };
        }

        var partEntries = newest.Segments == OwnFolder ? ownEntries : await timeline.ListAsync(newest.Segments.Path, "", cancel).ConfigureAwait(false);
        var listed = baseEntries.Concat(logEntries).Concat(partEntries).ToDictionary(static entry => entry.Name);
        var chain = BackupRange.Of([newest], log)[0].Log;
        var parts = _manifest.Parts.Select(static part => new NeededObject(part.Name, part.Bytes));
        return point with
        {
            BaseObjects = [new NeededObject(newest.Name, listed[newest.Name].Bytes), .. parts],
            Log = chain,
            Damage = _unreadable.Values.Min(StringComparer.Ordinal) ?? FindListedDamage(timeline, newest, chain, listed),
        };
    }

    private static async Task<Manifest> ReadManifestAsync(Timeline timeline, BaseObject stored, CancellationToken cancel)
    {
        var content = await timeline.ReadAsync(stored, cancel).ConfigureAwait(false);
        return new Manifest(content.Members, [.. content.Segments.SelectMany(stored.Segments.PartsOf)]);
    }

    private string? FindListedDamage(Timeline timeline, BaseObject newest, IReadOnlyList<LogObject> chain, Dictionary<string, ObjectEntry> listed)
    {
        foreach (var part in _manifest!.Parts)
        {
            ObjectEntry? entry = listed.TryGetValue(part.Name, out var found) ? found : null;
            if (Timeline.WhyUnusable(part, entry) is { } reason)
            {
                return timeline.Unusable(part.Name, reason).Message;
            }
        }

        var others = chain.Select(static stored => stored.Name).Prepend(newest.Name);
        var archived = others.FirstOrDefault(name => listed[name].IsArchived);
        return archived is null ? null : timeline.Unusable(archived, Timeline.Archived).Message;
    }

    private sealed record Manifest(MemberSet Members, SegmentPart[] Parts);
}
