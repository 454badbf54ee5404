using System.Buffers.Binary;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;

namespace Kv.Actors.Requests;

/// <summary>Renews many leases in one call to the leader. Request and response are lease ids, 8 bytes each, little-endian.</summary>
/// <remarks>
/// <code>
///  request    leases…  0
///  response   ended…   0  deferred…
/// </code>
/// Up to 0.3.0, a member sends no 0, and gets neither the 0 nor deferred leases. A leader of such a release returns the 0 as its last ended lease.
/// </remarks>
internal static class LeaseBatches
{
    /// <summary>The largest number of leases in one call.</summary>
    public const int MaxLeases = 32_768;

    /// <summary>Registers the handler that answers while this member is the leader.</summary>
    public static void ServeTo(PeerRpcHandlers handlers, LeaseClient leases) => handlers.Serve(PeerRpc.KeepAliveBatch, async body =>
    {
        var asked = Decode(body.Span);
        var mayDefer = asked.Remove(LeaseId.None);
        var batch = await leases.KeepAliveAsLeaderAsync(asked, mayDefer).ConfigureAwait(false);
        if (!batch.Ok)
        {
            return new PeerReply(KvError.NotPrimaryLessor, default);
        }

        var (ended, deferred) = batch.Value;
        return new PeerReply(KvError.None, Encode(mayDefer ? [.. ended, LeaseId.None, .. deferred] : ended));
    });

    /// <summary>Renews leases on the leader, which may be this member.</summary>
    public static async Task<Outcome<RenewedBatch>> KeepAliveAsync(NodeSetup setup, NodeActors actors, IReadOnlyList<LeaseId> leases)
    {
        var reply = await setup.AskLeader(actors)(PeerRpc.KeepAliveBatch, Encode([.. leases, LeaseId.None])).ConfigureAwait(false);
        if (reply.Error != KvError.None)
        {
            return reply.Error;
        }

        var answered = Decode(reply.Body.Span);
        var ended = answered.TakeWhile(static lease => !lease.IsNone).ToList();
        return new RenewedBatch(ended, [.. answered.Skip(ended.Count + 1)]);
    }

    private static byte[] Encode(List<LeaseId> leases)
    {
        var bytes = new byte[leases.Count * sizeof(long)];
        for (var i = 0; i < leases.Count; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(i * sizeof(long)), leases[i].Value);
        }

        return bytes;
    }

    private static List<LeaseId> Decode(ReadOnlySpan<byte> bytes)
    {
        var leases = new List<LeaseId>(bytes.Length / sizeof(long));
        for (; bytes.Length >= sizeof(long); bytes = bytes[sizeof(long)..])
        {
            leases.Add(new LeaseId(BinaryPrimitives.ReadInt64LittleEndian(bytes)));
        }

        return leases;
    }
}
