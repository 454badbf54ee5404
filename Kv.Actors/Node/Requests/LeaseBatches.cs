using System.Buffers.Binary;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;

namespace Kv.Actors.Requests;

/// <summary>Renews many leases in one call to the leader. Request and response are numbers of 8 bytes each, little-endian.</summary>
/// <remarks>
/// <code>
///  request    leases…  0
///  response   ended…   0  deferred…  0  (renewed, its TTL)…
/// </code>
/// Up to 0.3.0, a member sends no 0, and gets only the ended leases. A leader of such a release returns the 0 as its last ended lease.
/// </remarks>
internal static class LeaseBatches
{
    /// <summary>The largest number of leases in one call.</summary>
    public const int MaxLeases = 32_768;

    /// <summary>Registers the handler that answers while this member is the leader.</summary>
    public static void ServeTo(PeerRpcHandlers handlers, LeaseClient leases) => handlers.Serve(PeerRpc.KeepAliveBatch, async body =>
    {
        var asked = ToLeases(Decode(body.Span));
        var mayDefer = asked.Remove(LeaseId.None);
        var batch = await leases.KeepAliveAsLeaderAsync(asked, mayDefer).ConfigureAwait(false);
        if (!batch.Ok)
        {
            return new PeerReply(KvError.NotPrimaryLessor, default);
        }

        var (ended, deferred) = batch.Value;
        var renewed = batch.Value.TtlSeconds.SelectMany(static lease => new[] { lease.Key.Value, lease.Value });
        return new PeerReply(KvError.None, Encode(mayDefer ? [.. IdsOf(ended), 0, .. IdsOf(deferred), 0, .. renewed] : [.. IdsOf(ended)]));
    });

    /// <summary>Renews leases on the leader, which may be this member.</summary>
    public static async Task<Outcome<RenewedBatch>> KeepAliveAsync(NodeSetup setup, NodeActors actors, IReadOnlyList<LeaseId> leases)
    {
        var reply = await setup.AskLeader(actors)(PeerRpc.KeepAliveBatch, Encode([.. IdsOf(leases), 0])).ConfigureAwait(false);
        if (reply.Error != KvError.None)
        {
            return reply.Error;
        }

        var answered = Decode(reply.Body.Span);
        var ended = ToLeases(answered.TakeWhile(static id => id != 0));
        var deferred = ToLeases(answered.Skip(ended.Count + 1).TakeWhile(static id => id != 0));
        var renewed = answered.Skip(ended.Count + deferred.Count + 2).Chunk(2);
        return new RenewedBatch(ended, deferred) { TtlSeconds = renewed.ToDictionary(static pair => new LeaseId(pair[0]), static pair => pair[1]) };
    }

    private static IEnumerable<long> IdsOf(IEnumerable<LeaseId> leases) => leases.Select(static lease => lease.Value);

    private static List<LeaseId> ToLeases(IEnumerable<long> ids) => [.. ids.Select(static id => new LeaseId(id))];

    private static byte[] Encode(List<long> numbers)
    {
        var bytes = new byte[numbers.Count * sizeof(long)];
        for (var i = 0; i < numbers.Count; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(i * sizeof(long)), numbers[i]);
        }

        return bytes;
    }

    private static List<long> Decode(ReadOnlySpan<byte> bytes)
    {
        var numbers = new List<long>(bytes.Length / sizeof(long));
        for (; bytes.Length >= sizeof(long); bytes = bytes[sizeof(long)..])
        {
            numbers.Add(BinaryPrimitives.ReadInt64LittleEndian(bytes));
        }

        return numbers;
    }
}
