using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>A session, as its record stores it. Its id is that of its lease.</summary>
/// <remarks><code>
///  int timeout; long connection; long lineage; buffer password hash
/// </code></remarks>
/// <param name="TimeoutMilliseconds">The negotiated timeout.</param>
/// <param name="Connection">Counts the session's connections. Only the newest may write.</param>
/// <param name="Lineage">The lineage in which it was opened. After a restore its ephemeral nodes may be missing, so it cannot be resumed.</param>
/// <param name="PasswordHash">The SHA-256 of its password.</param>
internal sealed record SessionRecord(long Id, int TimeoutMilliseconds, long Connection, ulong Lineage, ReadOnlyMemory<byte> PasswordHash)
{
    /// <summary>Returns null if there is no such session.</summary>
    /// <exception cref="InvalidDataException">The record is damaged.</exception>
    public static SessionRecord? Read(IKvReader store, long id)
    {
        if (store.Get(TreeKeys.Session(id)) is not { } record || record.Lease.Value != id)
        {
            return null;
        }

        var reader = new JuteReader(record.ReadValue());
        return new SessionRecord(id, reader.ReadInt(), reader.ReadLong(), (ulong)reader.ReadLong(), reader.Take(reader.ReadInt()));
    }

    public void Write(IModuleHost host, MvccStore.WriteTxn txn)
    {
        var writer = new JuteWriter();
        writer.WriteInt(TimeoutMilliseconds);
        writer.WriteLong(Connection);
        writer.WriteLong((long)Lineage);
        writer.WriteBuffer(PasswordHash.Span);
        host.Put(txn, TreeKeys.Session(Id), writer.Written, new LeaseId(Id));
    }
}
