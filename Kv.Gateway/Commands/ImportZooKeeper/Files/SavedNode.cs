namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>An entry of an access control list in ZooKeeper's files.</summary>
internal readonly record struct SavedAcl(int Rights, string Scheme, string Id);

/// <summary>A node as ZooKeeper stores it. The numbers are those of its Stat.</summary>
internal sealed class SavedNode
{
    /// <summary>Grants everything to everyone.</summary>
    public static SavedAcl[] OpenAcl { get; } = [new(31, "world", "anyone")];

    /// <summary>Null is distinct from empty.</summary>
    public byte[]? Data { get; set; }

    /// <summary>Null if the snapshot lacks the list, because it was first used while the snapshot was written. The log then supplies it.</summary>
    public SavedAcl[]? Acl { get; set; }

    public long Czxid { get; init; }

    public long Mzxid { get; set; }

    public long Pzxid { get; set; }

    public long Ctime { get; init; }

    public long Mtime { get; set; }

    public int Version { get; set; }

    public int Aversion { get; set; }

    /// <summary>The number of children ever created. It is the next sequential number.</summary>
    public int Creations { get; set; }

    /// <summary>The session of an ephemeral node; otherwise 0.</summary>
    public long Session { get; set; }

    public bool IsContainer { get; set; }

    /// <summary>0 unless it is a TTL node.</summary>
    public long TtlMilliseconds { get; set; }

    /// <summary>The children by name; null until there is one.</summary>
    public Dictionary<string, SavedNode>? Children { get; set; }
}
