using System.Collections;
using Google.Protobuf.Collections;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;

namespace Kv.Client;

/// <summary>The outcome of a transaction, with one result for each executed operation, in order.</summary>
/// <example><code>
/// var moved = await kv.Transaction().If(KvCondition.Missing("closed"))
///     .Then(KvOperation.Delete("cart/17", returnPrevious: true), KvOperation.Get("price")).CommitAsync();
/// if (moved.Succeeded)
/// {
///     Console.WriteLine($"revision {moved.Revision}: {moved[0].Deleted} deleted, {moved[0].Entries.Count} with their old value; "
///         + $"the price is {moved[1].Entries[0].Value}");
///     Console.WriteLine(moved[1].Nested is null);          // the outcome of a transaction inside this one
/// }
/// </code></example>
public sealed class KvTransactionResult : IReadOnlyList<KvOperationResult>
{
    private readonly KvOperationResult?[] _results;            // created on demand: most callers only check Succeeded
    private readonly RepeatedField<ResponseOp> _responses;

    internal KvTransactionResult(TxnResponse response, long revision) =>
        (Succeeded, _results, _responses, Revision) =
            (response.Succeeded, response.Responses.Count == 0 ? [] : new KvOperationResult?[response.Responses.Count], response.Responses, revision);

    internal KvTransactionResult(bool succeeded, KvOperationResult[] results, long revision) =>
        (Succeeded, _results, _responses, Revision) = (succeeded, results, [], revision);

    /// <summary>Whether all conditions were true, so that the operations of <see cref="KvTransaction.Then"/> were executed.</summary>
    public bool Succeeded { get; }

    /// <summary>The store's revision after it.</summary>
    public long Revision { get; }

    /// <inheritdoc/>
    public int Count => _results.Length;

    /// <inheritdoc/>
    public KvOperationResult this[int index] => _results[index] ??= new KvOperationResult(_responses[index], Revision);

    /// <inheritdoc/>
    public IEnumerator<KvOperationResult> GetEnumerator()
    {
        for (var i = 0; i < Count; i++)
        {
            yield return this[i];
        }
    }

    /// <inheritdoc/>
    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

/// <summary>The result of one operation of a transaction.</summary>
public sealed class KvOperationResult
{
    internal KvOperationResult(ResponseOp response, long revision)
    {
        Entries = response.ResponseCase switch
        {
            ResponseOp.ResponseOneofCase.ResponseRange => new KvEntryList(response.ResponseRange, revision),
            ResponseOp.ResponseOneofCase.ResponsePut => Previous(response.ResponsePut.PrevKv is { } previous ? [previous] : [], revision),
            ResponseOp.ResponseOneofCase.ResponseDeleteRange => Previous(response.ResponseDeleteRange.PrevKvs, revision),
            _ => Previous([], revision),
        };
        Deleted = response.ResponseDeleteRange?.Deleted ?? 0;
        Nested = response.ResponseTxn is { } nested ? new KvTransactionResult(nested, revision) : null;
    }

    internal KvOperationResult(KvEntryList entries, long deleted, KvTransactionResult? nested) => (Entries, Deleted, Nested) = (entries, deleted, nested);

    /// <summary>The entries that were read or, for a put or delete, the previous entries if requested.</summary>
    public KvEntryList Entries { get; }

    /// <summary>Number of deleted keys.</summary>
    public long Deleted { get; }

    /// <summary>The outcome of a nested transaction; null for other operations.</summary>
    public KvTransactionResult? Nested { get; }

    private static KvEntryList Previous(RepeatedField<KeyValue> kvs, long revision) => new(kvs, revision, kvs.Count, hasMore: false);
}
