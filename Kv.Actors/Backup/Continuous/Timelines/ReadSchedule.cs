namespace Kv.Actors.ContinuousBackups;

/// <summary>Remembers when each object of the newest point was read, and so decides which to read next and which point is verified.</summary>
/// <remarks>
/// A read counts for one interval. The next one is due after five sixths of it, so that the verified point keeps advancing while old objects are read again.
/// Times are in milliseconds since 1970. A read that seems to be far in the future counts as little as an old one. Not thread-safe.
/// </remarks>
internal sealed class ReadSchedule(TimeSpan interval)
{
    private readonly long _validFor = (long)interval.TotalMilliseconds;
    private Dictionary<string, long> _readAt = [];

    /// <summary>Forgets the objects that a point does not need, and takes over the reads of a check, which may be another member's.</summary>
    /// <param name="verified">The newest verified point; null for none.</param>
    public void Begin(NewestPoint point, VerifiedPoint? verified)
    {
        var earlier = _readAt;
        _readAt = [];
        foreach (var needed in Needed(point))
        {
            if (earlier.TryGetValue(needed.Name, out var time))
            {
                _readAt[needed.Name] = time;
            }
        }

        if (verified is null || verified.Base != point.Tip.Base?.Name)
        {
            return;
        }

        var covered = point.Log.TakeWhile(stored => stored.Last.Index <= verified.Position.Index).Select(static stored => stored.Name);
        foreach (var name in point.BaseObjects.Select(static needed => needed.Name).Concat(covered))
        {
            _readAt[name] = Math.Max(verified.ReadAt, _readAt.GetValueOrDefault(name, verified.ReadAt));
        }
    }

    /// <summary>Forgets all reads, because damage to one object makes the others suspect, and an object may be replaced.</summary>
    public void Clear() => _readAt.Clear();

    /// <summary>Lists the objects to read: first those that hold the verified point back, in the order of a restore, then the due ones, oldest first.</summary>
    public List<NeededObject> Due(NewestPoint point, long time)
    {
        var unread = Needed(point).Where(needed => !IsRead(needed.Name, time));
        var aging = Needed(point).Where(needed => IsRead(needed.Name, time) && AgeOf(needed.Name, time) >= _validFor * 5 / 6);
        return [.. unread, .. aging.OrderBy(needed => _readAt[needed.Name])];
    }

    /// <summary>Records that an object was intact.</summary>
    public void Read(string name, long time) => _readAt[name] = time;

    /// <summary>Returns the newest state of which all objects were read, and the time of the oldest of these reads; null if its base is not read yet.</summary>
    public (BackupPosition Position, long ReadAt)? Reached(NewestPoint point, long time)
    {
        var baseNames = point.BaseObjects.Select(static needed => needed.Name).ToList();
        if (baseNames.Count == 0 || !baseNames.TrueForAll(name => IsRead(name, time)))
        {
            return null;
        }

        var log = point.Log.TakeWhile(stored => IsRead(stored.Name, time)).ToList();
        var position = log is [.., var last] ? last.Last : point.Tip.Base!.Position;
        var oldestRead = baseNames.Concat(log.Select(static stored => stored.Name)).Min(name => _readAt[name]);
        return (position, oldestRead);
    }

    private static IEnumerable<NeededObject> Needed(NewestPoint point) =>
        point.BaseObjects.Concat(point.Log.Select(static stored => new NeededObject(stored.Name, stored.Bytes)));

    private bool IsRead(string name, long time) => _readAt.ContainsKey(name) && AgeOf(name, time) < _validFor;

    private long AgeOf(string name, long time) => Math.Abs(time - _readAt[name]);
}
