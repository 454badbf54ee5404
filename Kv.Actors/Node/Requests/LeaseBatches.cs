using System.Buffers.Binary;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;

namespace Kv.Actors.Requests;

/// <summary>Renews many leases in one call to the leader. Request and response are lease ids, 8 bytes each, little-endian.</summary>
internal static class LeaseBatches
{
    /// <summary>The largest number of leases in one call.</summary>
    public const int MaxLeases = 32_768;

    /// <summary>Registers the handler that answers while this member is the leader.</summary>
    public static void ServeTo(PeerRpcHandlers handlers, LeaseClient leases) => handlers.Serve(PeerRpc.KeepAliveBatch, async body =>
    {
        var ended = await leases.KeepAliveAsLeaderAsync(Decode(body.Span)).ConfigureAwait(false);
        return ended.Ok ? new PeerReply(KvError.None, Encode(ended.Value)) : new PeerReply(KvError.NotPrimaryLessor, default);
    });

    /// <summary>Renews leases on the leader, which may be this member.</summary>
    /// <returns>The leases that have expired or do not exist.</returns>
    public static async Task<Outcome<List<LeaseId>>> KeepAliveAsync(NodeSetup setup, NodeActors actors, IReadOnlyList<LeaseId> leases)
    {
        var reply = await setup.AskLeader(actors)(PeerRpc.KeepAliveBatch, Encode(leases)).ConfigureAwait(false);
        return reply.Error == KvError.None ? Decode(reply.Body.Span) : reply.Error;
    }

    private static byte[] Encode(IReadOnlyList<LeaseId> leases)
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
