using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Creates the conditions and operations of a store transaction.</summary>
internal static class TxnParts
{
    /// <summary>The condition that a key still has this version, or is still absent if the version is null.</summary>
    public static Compare Unchanged(byte[] key, KeyVersion? version) =>
        new() { Key = Wrap(key), Target = Compare.Types.CompareTarget.Mod, ModRevision = version?.ModRevision ?? 0 };

    /// <summary>Wraps bytes without copying them. They must not change afterwards.</summary>
    public static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    /// <summary>The operation that writes a key.</summary>
    public static RequestOp Put(byte[] key, ReadOnlyMemory<byte> value, LeaseId lease = default) =>
        new() { RequestPut = new PutRequest { Key = Wrap(key), Value = Wrap(value), Lease = lease.Value } };

    /// <summary>The operation that deletes a key.</summary>
    public static RequestOp Remove(byte[] key) => new() { RequestDeleteRange = new DeleteRangeRequest { Key = Wrap(key) } };
}
