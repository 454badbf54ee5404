using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Gateway.Ui;

/// <summary>A lease with its keys.</summary>
/// <param name="Id">The lease.</param>
/// <param name="TtlSeconds">The TTL granted.</param>
/// <param name="Keys">In ascending order.</param>
/// <param name="SessionId">The id of the Consul session whose key is attached to it; null if there is none.</param>
internal sealed record LeaseEntry(LeaseId Id, long TtlSeconds, IReadOnlyList<byte[]> Keys, string? SessionId);

/// <summary>The layouts of locks in the store.</summary>
internal enum LockKind
{
    /// <summary><c>NAME/LEASE</c>: a lock or an election of etcd's recipe. The oldest key holds it.</summary>
    Etcd,

    /// <summary><c>NAME/read/LEASE</c> and <c>NAME/write/LEASE</c>: a reader-writer lock of Kv.Client.</summary>
    ReadWrite,

    /// <summary><c>consul/lock/NAME</c>: a key that a Consul session has acquired.</summary>
    Session,
}

/// <summary>Identifies a lock.</summary>
internal sealed record LockName(byte[] Name, LockKind Kind);

/// <summary>All leases and locks of one state, sorted. It has no permissions: all users share it, and each request filters it.</summary>
/// <param name="Leases">Sorted by id.</param>
/// <param name="Locks">Sorted by name.</param>
internal sealed record LeaseIndex(IReadOnlyList<LeaseEntry> Leases, IReadOnlyList<LockName> Locks)
{
    /// <summary>The folder of a reader-writer lock's readers.</summary>
    public static ReadOnlySpan<byte> Readers => "/read/"u8;

    /// <summary>The folder of a reader-writer lock's writers.</summary>
    public static ReadOnlySpan<byte> Writers => "/write/"u8;

    /// <summary>Builds the index. It visits only keys that have a lease, and reads no value.</summary>
    public static LeaseIndex Of(StoreRoot root, IInventory inventory, INodeTree tree)
    {
        // The keys of the tree's sessions end in their lease id too, but are no contenders.
        KeyRange? treeKeys = tree.Exists(root) ? KeyRange.Prefix(tree.Prefix) : null;
        var (leases, locks) = (new List<LeaseEntry>(root.Leases.Count), new List<LockName>());
        foreach (var lease in root.Leases.InOrder())
        {
            var (keys, suffix) = (root.LeaseKeys.KeysOf(lease.Id), LockKeys.SuffixOf(lease.Id));
            string? session = null;
            foreach (var key in keys)
            {
                if (inventory.SessionIdIn(key) is { } id)
                {
                    session ??= id;
                }
                else if (treeKeys?.Contains(key) != true && LockOf(key, suffix, inventory) is { } name)
                {
                    locks.Add(name);
                }
            }

            leases.Add(new LeaseEntry(lease.Id, lease.TtlSeconds, keys, session));
        }

        locks.Sort(Compare);
        return new LeaseIndex(leases, [.. locks.Where((name, at) => at == 0 || Compare(locks[at - 1], name) != 0)]);
    }

    private static LockName? LockOf(byte[] key, byte[] suffix, IInventory inventory)
    {
        if (inventory.LockNameIn(key) is { } name)
        {
            return new LockName(name, LockKind.Session);
        }

        if (!key.AsSpan().EndsWith(suffix) || inventory.IsInstanceKey(key))
        {
            return null;
        }

        ReadOnlySpan<byte> folder = key.AsSpan(0, key.Length - suffix.Length + 1);
        return folder.EndsWith(Readers) ? new LockName(folder[..^Readers.Length].ToArray(), LockKind.ReadWrite)
            : folder.EndsWith(Writers) ? new LockName(folder[..^Writers.Length].ToArray(), LockKind.ReadWrite)
            : new LockName(folder[..^1].ToArray(), LockKind.Etcd);
    }

    private static int Compare(LockName one, LockName other) =>
        one.Name.AsSpan().SequenceCompareTo(other.Name) is not 0 and var order ? order : (int)one.Kind - (int)other.Kind;
}
