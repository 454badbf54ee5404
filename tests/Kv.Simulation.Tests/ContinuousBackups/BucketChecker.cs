using Kv.Actors.ContinuousBackups;
using Kv.Simulation.Machines;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>Checks every change of the bucket, and works out from the objects' names which entries can be restored.</summary>
internal sealed class BucketChecker
{
    /// <summary>The starts of the messages of the checks.</summary>
    public const string GapRule = "the backup has a needless gap", RetentionRule = "retention has deleted too much";

    private readonly SimWorld _world;
    private readonly SimBucket _bucket;
    private readonly LogModel _model;
    private readonly Dictionary<BaseObject, string[]> _partsOfBase = [];
    private readonly Dictionary<string, LogObject> _log = [];
    private readonly Dictionary<SimProcess, long> _holdsNextSince = [];
    private SortedSet<ulong>? _restorable;

    public BucketChecker(SimWorld world, LogModel model)
    {
        (_world, _bucket, _model) = (world, world.Bucket!, model);
        (_bucket.Stored, _bucket.Deleted) = (Stored, Deleted);
    }

    /// <summary>The folder of the cluster's timeline; null before the first upload.</summary>
    public string? Folder { get; private set; }

    /// <summary>The highest index in any object.</summary>
    public ulong Newest { get; private set; }

    /// <summary>The newest log object.</summary>
    public LogObject? Tail { get; private set; }

    /// <summary>The listed bases.</summary>
    public IEnumerable<BaseObject> Bases => _partsOfBase.Keys;

    /// <summary>The indexes that have a base, or follow one without a missing entry.</summary>
    public SortedSet<ulong> Restorable => _restorable ??= FindRestorable();

    /// <summary>Returns the names of the segments' parts that a listed base needs.</summary>
    public IReadOnlyList<string> PartsOf(BaseObject stored) => _partsOfBase[stored];

    /// <summary>Records which members could upload the next entry, and since when. Called several times in an upload interval.</summary>
    public void Poll()
    {
        var able = Holders().Where(process => process.Machine is { IsServing: true, IsPaused: false, Drive.IsHealthy: true } machine
            && _world.IsMember(machine) && machine.BucketRoute.IsHealthy(_world.Timeline.Now)).ToList();
        foreach (var process in _holdsNextSince.Keys.Except(able).ToList())
        {
            _holdsNextSince.Remove(process);
        }

        able.ForEach(process => _holdsNextSince.TryAdd(process, _world.Timeline.Now));
    }

    private IEnumerable<SimProcess> Holders() => _world.Machines.Select(static machine => machine.Process).OfType<SimProcess>()
        .Where(process => process.Node?.Setup.Member.AppliedLog?.Range is var (first, last) && first <= Newest + 1 && Newest < last);

    private void Stored(string fullName, byte[]? replaced)
    {
        var (folder, name) = (fullName.Split('/')[0], fullName.Split('/', 2)[1]);
        if ((Folder ??= folder) != folder)
        {
            throw new ViolationException($"the backup has moved from {Folder} to {folder}, although no disk was rolled back");
        }

        _restorable = null;
        if (LogObject.TryParse(name, 0) is { } log)
        {
            // The others wait this long before they leave a gap.
            var patience = _bucket.UploadInterval * (_world.Members.Count + 1.5);
            Advance(log.First, log.Last.Index, Holders().Where(holder =>
                _holdsNextSince.TryGetValue(holder, out var since) && _world.Timeline.Now - since > patience.Ticks));
            (_log[name], Tail) = (log, log.Last.Index == Newest ? log : Tail);
        }
        else if (BaseObject.TryParse(name) is { } stored)
        {
            Advance(stored.Position.Index + 1, stored.Position.Index, Restorable.Contains(Newest) ? Holders() : []);
            var content = new BaseContent(_bucket.PayloadOf(fullName, _bucket.Objects[fullName]));
            _partsOfBase[stored] = [.. content.Segments.SelectMany(stored.Segments.PartsOf).Select(static part => part.Name)];
            _restorable = null;
            _world.Count(BackupEvents.Base);
            CheckBasesAreComplete();
        }
        else if (replaced is not null && !_bucket.PayloadOf(fullName, replaced).Span.SequenceEqual(_bucket.PayloadOf(fullName, _bucket.Objects[fullName]).Span))
        {
            throw new ViolationException($"{name} was overwritten with other data");
        }
    }

    /// <param name="witnesses">The members that should have prevented a gap before this object.</param>
    private void Advance(ulong first, ulong last, IEnumerable<SimProcess> witnesses)
    {
        if (Newest > 0 && first > Newest + 1 && last > Newest)
        {
            if (witnesses.FirstOrDefault() is { } witness)
            {
                throw new ViolationException($"{GapRule}: entries {Newest + 1} to {first - 1} are left out, although n{witness.Machine.Number} has them");
            }

            _world.Count(BackupEvents.Gap);
        }

        if (last > Newest)
        {
            Newest = last;
            _holdsNextSince.Clear();
        }
    }

    private void Deleted(string fullName)
    {
        var name = fullName.Split('/', 2)[1];
        _restorable = null;
        if (_log.Remove(name, out var log))
        {
            if (Bases.MinBy(static stored => stored.Position.Index) is not { } oldest || oldest.Position.Index < log.Last.Index)
            {
                throw new ViolationException($"{RetentionRule}: {name} follows a base that is still listed");
            }
        }
        else if (BaseObject.TryParse(name) is { } deleted)
        {
            _partsOfBase.Remove(deleted);
            _world.Count(BackupEvents.ExpiredBase);
            var start = _model.HasClockJumped ? long.MaxValue : _model.Time - (long)_bucket.Retention.TotalMilliseconds;
            if (_bucket.Retention == TimeSpan.Zero || !Bases.Any(kept => kept.Position.Index >= deleted.Position.Index && kept.Position.Time <= start))
            {
                throw new ViolationException($"{RetentionRule}: without {name}, no base is left for the start of the retention period");
            }
        }
        else if (CheckObject.TryParse(name) is null)
        {
            _world.Count(BackupEvents.DeletedSegment);
            CheckBasesAreComplete();
        }
    }

    private void CheckBasesAreComplete()
    {
        foreach (var (stored, parts) in _partsOfBase)
        {
            if (Array.Find(parts, part => !_bucket.Objects.ContainsKey($"{Folder}/{part}")) is { } missing)
            {
                throw new ViolationException($"{RetentionRule}: {stored.Name} is listed, and lacks {missing}");
            }
        }
    }

    private SortedSet<ulong> FindRestorable()
    {
        var entries = _log.Values.SelectMany(static log => Enumerable.Sequence(log.First, log.Last.Index, 1UL)).ToHashSet();
        var restorable = new SortedSet<ulong>();
        foreach (var stored in Bases)
        {
            var index = stored.Position.Index;
            while (restorable.Add(index) && entries.Contains(index + 1))
            {
                index++;
            }
        }

        return restorable;
    }
}
