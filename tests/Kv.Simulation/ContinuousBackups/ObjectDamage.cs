using Kv.Actors.ContinuousBackups;
using Kv.Persistence.Objects;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>The way in which an object is damaged.</summary>
internal enum DamageKind
{
    Altered,
    Archived,

    /// <summary>Only for segments, because a missing base or log object is a gap, which <c>BucketChecker</c> forbids.</summary>
    Missing,
}

/// <summary>The damage that readers of the bucket see. The stored objects stay intact, so that the other checks can still read them.</summary>
internal sealed class ObjectDamage
{
    private readonly Dictionary<string, DamageKind> _damaged = [];
    private readonly HashSet<string> _uploaded = [];

    /// <summary>The damage for the next new object; null for none.</summary>
    public DamageKind? Next { get; set; }

    public void Add(string name, DamageKind kind) => _damaged[name] = kind;

    public void Clear() => _damaged.Clear();

    /// <summary>Records an upload. Only the first one of a name is damaged, so no member can have read the object intact before.</summary>
    /// <returns>Whether it was damaged.</returns>
    public bool Upload(string name)
    {
        _damaged.Remove(name);
        var isSegment = name.Contains(BackupNames.Segments, StringComparison.Ordinal);
        if (!_uploaded.Add(name) || Next is not { } kind || (kind == DamageKind.Missing && !isSegment))
        {
            return false;
        }

        _damaged[name] = kind;
        Next = null;
        return true;
    }

    /// <summary>Returns an intact listing as a reader gets it.</summary>
    public List<ObjectEntry> List(IEnumerable<ObjectEntry> entries) =>
    [
        .. entries.Where(entry => KindOf(entry.Name) != DamageKind.Missing)
            .Select(entry => entry with { IsArchived = KindOf(entry.Name) == DamageKind.Archived }),
    ];

    /// <summary>Returns an intact object as a reader gets it.</summary>
    /// <exception cref="ArchivedObjectException">It is archived.</exception>
    public byte[]? Read(string name, byte[]? content) => KindOf(name) switch
    {
        _ when content is null => null,
        DamageKind.Altered => [.. content[..^1], (byte)~content[^1]],
        DamageKind.Archived => throw new ArchivedObjectException($"{name} is archived"),
        DamageKind.Missing => null,
        _ => content,
    };

    private DamageKind? KindOf(string name) => _damaged.TryGetValue(name, out var kind) ? kind : null;
}
