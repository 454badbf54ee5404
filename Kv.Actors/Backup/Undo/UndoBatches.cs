using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Undo;

/// <summary>Packs the writes of an undo into transactions within the member's limits.</summary>
/// <remarks>
/// Each key is a nested transaction with its own condition, so a key that has changed does not fail the others:
/// <code>
///  then [ if mod(a) = 17 then put a,   if mod(b) = 0 then put b,   if mod(c) = 23 then delete c ]
/// </code>
/// A single key is not nested, so that it works with <c>--max-txn-ops=1</c> and leaves more room for its value.
/// </remarks>
/// <param name="maxTxnOps"><c>--max-txn-ops</c>.</param>
/// <param name="maxRequestBytes"><c>--max-request-bytes</c>, less the user's name.</param>
internal sealed class UndoBatches(int maxTxnOps, int maxRequestBytes)
{
    /// <summary>Bounds of a transaction, however high the member's limits are. Other clients' writes wait while it is applied.</summary>
    private const int MaxKeys = 512, MaxBytes = 1 << 20;

    /// <summary>Upper bounds of the encoded size of a request's header, and of a key's tags, lengths, revision and lease.</summary>
    private const int HeaderBytes = 64, StepBytes = 96;

    /// <summary>Builds the transaction of a batch. It reads the old values.</summary>
    public static TxnRequest Txn(IReadOnlyList<UndoStep> batch) =>
        batch is [var only] ? Txn(only) : new TxnRequest { Success = { batch.Select(static step => new RequestOp { RequestTxn = Txn(step) }) } };

    /// <summary>Whether the condition of the batch's key at an index was true, so that the key was written.</summary>
    public static bool WasWritten(TxnResponse response, int index, int count) =>
        count == 1 ? response.Succeeded : response.Responses[index].ResponseTxn.Succeeded;

    /// <summary>Whether a write's keys and value alone exceed the size limit, so that it will be skipped.</summary>
    public bool IsTooLarge(UndoStep step) => (2L * step.Key.Length) + (step.Old?.ValueLength ?? 0) > maxRequestBytes;

    /// <summary>Groups writes in their order. A write that exceeds the size limit forms its own batch, and the member decides whether it fits.</summary>
    /// <remarks>Each of the <see cref="KubernetesObjects"/> forms its own batch too.</remarks>
    public IEnumerable<List<UndoStep>> Pack(IEnumerable<UndoStep> writes)
    {
        var (maxKeys, maxBytes) = (Math.Clamp(maxTxnOps - 1, 1, MaxKeys), Math.Min(maxRequestBytes - HeaderBytes, MaxBytes));     // nesting takes one operation
        var (batch, bytes, hasObject) = (new List<UndoStep>(), 0L, false);
        foreach (var step in writes)
        {
            var size = StepBytes + (2L * step.Key.Length) + (step.Old?.ValueLength ?? 0);
            var isObject = KubernetesObjects.IsObject((step.Old ?? step.Current)!);
            if (batch.Count == maxKeys || (batch.Count > 0 && (isObject || hasObject || bytes + size > maxBytes)))
            {
                yield return batch;
                (batch, bytes) = ([], 0);
            }

            batch.Add(step);
            bytes += size;
            hasObject = isObject;
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }

    private static TxnRequest Txn(UndoStep step)
    {
        var key = UnsafeByteOperations.UnsafeWrap(step.Key);
        var unchanged = new Compare
        {
            Key = key,
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Equal,
            ModRevision = step.Current?.ModRevision ?? 0,
        };

        // The value is copied, because the store may keep it and a backup's state is disposed.
        var write = step.Old is { } old
            ? new RequestOp { RequestPut = new PutRequest { Key = key, Value = ByteString.CopyFrom(old.ReadValue().Span), Lease = old.Lease.Value } }
            : new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = key } };
        return new TxnRequest { Compare = { unchanged }, Success = { write } };
    }
}
