using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Akka;

/// <summary>The elements of a <see cref="KvFlow"/> that are not written yet, and the rule that divides them into transactions.</summary>
/// <remarks><code>
///   waiting                                   next transaction
///   put a, put b, put a, put c                put a, put b              a transaction may change a key only once
///   put a, put c                              put a, put c
/// </code></remarks>
internal sealed class WriteQueue<T>(KvFlowOptions options)
{
    /// <summary>Operations that <see cref="KvTransaction.CommitOnceAsync"/> adds.</summary>
    public const int ReservedOperations = 2;

    /// <summary>Room for the marker of <see cref="KvTransaction.CommitOnceAsync"/>, and for the server's header.</summary>
    public const int ReservedBytes = 1024;

    /// <summary>The most bytes that protobuf puts before an operation.</summary>
    private const int FramingBytes = 6;

    private readonly List<Pending> _waiting = [];
    private long _bytes;

    /// <summary>The most elements in a transaction. It is halved after a refusal, and grows again with each success.</summary>
    private int _longest = options.MaxOperations;

    /// <summary>Whether no element waits.</summary>
    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>Whether there are enough elements for the transaction in progress and for the next.</summary>
    public bool IsFull => _waiting.Count / 2 >= options.MaxOperations || _bytes / 2 >= options.MaxBytes;

    /// <summary>Adds an element.</summary>
    /// <exception cref="ArgumentException">An operation is neither a put nor a delete.</exception>
    public void Add(T element, KvOperation[] operations, KvOperation? checkpoint)
    {
        foreach (var operation in checkpoint is null ? operations : operations.Append(checkpoint))
        {
            if (operation.Proto is { RequestPut: null, RequestDeleteRange: null })
            {
                // The conditions of a nested transaction would not see the earlier writes of the batch.
                throw new ArgumentException(
                    $"{nameof(KvFlow)} writes only puts and deletes, not {(operation.Proto.RequestTxn is null ? "reads" : "nested transactions")}. "
                        + $"Use SelectAsync with {nameof(KvClient)}.{nameof(KvClient.Transaction)} for those.", nameof(operations));
            }
        }

        _waiting.Add(new Pending(element, operations, checkpoint, operations.Sum(BytesOf)));
        _bytes += _waiting[^1].Bytes;
    }

    /// <summary>Returns the next transaction and the number of its elements, which stay in the queue. The first element is always included.</summary>
    public (int Elements, KvOperation[] Operations) Peek()
    {
        var (keys, operations, bytes, count) = (new ChangedKeys(), new List<KvOperation>(), 0L, 0);
        foreach (var next in _waiting.Take(_longest))
        {
            KvOperation[] added = next.Checkpoint is null ? next.Operations : [.. next.Operations, next.Checkpoint];
            if (count > 0 && (operations.Count + added.Length > options.MaxOperations - ReservedOperations
                || bytes + next.Bytes + BytesOf(next.Checkpoint) > options.MaxBytes - ReservedBytes || Array.Exists(added, keys.Conflicts)))
            {
                break;
            }

            Array.ForEach(next.Operations, keys.Add);
            operations.AddRange(next.Operations);
            (bytes, count) = (bytes + next.Bytes, count + 1);
        }

        return (count, _waiting[count - 1].Checkpoint is { } checkpoint ? [.. operations, checkpoint] : [.. operations]);
    }

    /// <summary>Removes and returns the elements of a transaction that was applied.</summary>
    public T[] Applied(int elements)
    {
        var applied = _waiting[..elements];
        _waiting.RemoveRange(0, elements);
        _bytes -= applied.Sum(static pending => pending.Bytes);
        _longest += _longest < options.MaxOperations ? 1 : 0;
        return [.. applied.Select(static pending => pending.Element)];
    }

    /// <summary>Makes the next transaction half as long as a refused transaction, to find the element that caused the refusal.</summary>
    /// <returns>False if the transaction had only that element.</returns>
    public bool Split(int elements)
    {
        _longest = Math.Max(1, elements / 2);
        return elements > 1;
    }

    private static long BytesOf(KvOperation? operation) => operation is null ? 0 : operation.Proto.CalculateSize() + FramingBytes;

    private sealed record Pending(T Element, KvOperation[] Operations, KvOperation? Checkpoint, long Bytes);

    /// <summary>The keys that a transaction changes. Only deletes may overlap (docs/reference/semantics/kv.md).</summary>
    private sealed class ChangedKeys
    {
        private readonly HashSet<KvBytes> _puts = [];
        private readonly List<KvRange> _deletes = [];

        public void Add(KvOperation operation)
        {
            if (operation.Proto.RequestPut is { } put)
            {
                _puts.Add(put.Key.Memory);
            }
            else
            {
                _deletes.Add(RangeOf(operation.Proto.RequestDeleteRange));
            }
        }

        public bool Conflicts(KvOperation operation) => operation.Proto.RequestPut is { } put
            ? _puts.Contains(put.Key.Memory) || _deletes.Exists(range => range.Contains(put.Key.Memory))
            : _puts.Any(RangeOf(operation.Proto.RequestDeleteRange).Contains);

        private static KvRange RangeOf(DeleteRangeRequest delete) => KvRange.Of(delete.Key, delete.RangeEnd);
    }
}
