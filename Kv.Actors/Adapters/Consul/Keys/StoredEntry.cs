using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>The versions that make up a <see cref="ConsulEntry"/>. A list that waits for a slow client keeps these, and no state of the store.</summary>
/// <param name="Meta">Null if the entry has no metadata.</param>
/// <param name="HasLock">Whether the key of its lock exists.</param>
internal readonly record struct StoredEntry(KeyVersion Value, KeyVersion? Meta, bool HasLock)
{
    /// <summary>The memory of one element in an array.</summary>
    public const int Bytes = 24;

    /// <summary>Finds an entry's lock. Metadata older than the value belongs to an earlier key that was deleted through etcd's API, and is ignored.</summary>
    public static StoredEntry Of(MvccRoot kv, KeyVersion value, KeyVersion? meta)
    {
        if (meta is null || meta.ModRevision < value.CreateRevision)
        {
            return new StoredEntry(value, Meta: null, HasLock: false);
        }

        var lockKey = ConsulKeys.In(ConsulKeys.Lock, ConsulKeys.NameIn(ConsulKeys.Kv, value.Key));
        return new StoredEntry(value, meta, kv.Get(lockKey)?.ModRevision >= value.CreateRevision);
    }

    /// <summary>Reads the metadata, which may access the disk.</summary>
    public ConsulEntry Read()
    {
        var name = ConsulKeys.NameIn(ConsulKeys.Kv, Value.Key).ToArray();
        var meta = Meta is null ? KvMeta.None : KvMeta.Read(Meta.ReadValue());
        return new ConsulEntry(name, Value, default, meta, HasLock ? meta.Session : "", Value.CreateRevision, Value.ModRevision);
    }
}
