using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Connections;

/// <summary>Reads whose responses have at most 4 MiB, or one entry.</summary>
/// <remarks>The protocol limits only the number of entries. So a response is abandoned when its length is known, and fewer entries are requested.</remarks>
internal static class BoundedReads
{
    public const int MaxBytes = 4 << 20;

    /// <summary>Reads a page, which may have fewer entries than the request's limit. Without a limit, it reads all.</summary>
    public static Task<RangeResponse> ListAsync(KvConnection connection, RangeRequest request, CancellationToken cancel) =>
        CallAsync(connection, Rpcs.Range, (int)request.Limit, limit => new RangeRequest(request) { Limit = limit }, cancel);

    /// <summary>Reads the first of some keys, at least one. A missing key is null.</summary>
    public static async Task<KvEntry?[]> GetFirstAsync(KvConnection connection, byte[][] keys, CancellationToken cancel)
    {
        var reads = keys.Select(static key => new RequestOp { RequestRange = new RangeRequest { Key = UnsafeByteOperations.UnsafeWrap(key) } });
        var response = await CallAsync(connection, Rpcs.GuardedTxn, keys.Length, count => new TxnRequest { Success = { reads.Take(count) } }, cancel)
            .ConfigureAwait(false);
        return [.. response.Responses.Select(static read => read.ResponseRange.Kvs is [var found] ? new KvEntry(found) : null)];
    }

    private static async Task<TResponse> CallAsync<TRequest, TResponse>(
        KvConnection connection, Rpc<TRequest, TResponse> rpc, int count, Func<int, TRequest> requestFor, CancellationToken cancel)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        while (count > 1)
        {
            try
            {
                return await connection.CallAsync(rpc with { MaxResponseBytes = MaxBytes }, requestFor(count), cancel).ConfigureAwait(false);
            }
            catch (KvException refused) when (refused.StatusCode == Grpc.Core.StatusCode.ResourceExhausted)     // also the server's own limit
            {
                count = Math.Max(1, count / 8);
            }
        }

        return await connection.CallAsync(rpc, requestFor(count), cancel).ConfigureAwait(false);
    }
}
