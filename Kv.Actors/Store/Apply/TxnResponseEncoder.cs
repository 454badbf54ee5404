using System.Buffers;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>A TxnResponse whose larger lists of keys are encoded from the store's versions while the client reads them.</summary>
/// <remarks>
/// A deferred key takes one reference, and <see cref="TxnScanLimit"/> bounds their number.
/// <code>
///  TxnResponse            1 header   2 succeeded   3 responses { 1 range | 2 put | 3 delete_range | 4 txn }
///  RangeResponse          1 header   2 kvs         3 more   4 count
///  PutResponse            1 header   2 prev_kv
///  DeleteRangeResponse    1 header   2 deleted     3 prev_kvs
/// </code>
/// </remarks>
/// <param name="outline">The response without the deferred keys.</param>
/// <param name="deferred">The keys that the outline's operations lack, by the operation's reference; null if it is complete.</param>
internal sealed class TxnResponseEncoder(TxnResponse outline, Dictionary<ResponseOp, VersionList>? deferred = null)
{
    /// <summary>The response without the deferred keys. It has all headers, decisions and counts.</summary>
    public TxnResponse Outline => outline;

    /// <summary>Whether <see cref="Outline"/> is the whole response.</summary>
    public bool IsComplete => deferred is null;

    /// <summary>Returns the outline of a transaction's response in either form; null for other responses.</summary>
    public static TxnResponse? OutlineOf(object? response) => (response as TxnResponseEncoder)?.Outline ?? response as TxnResponse;

    /// <summary>Bytes of the message. O(operations).</summary>
    public long Size() => IsComplete ? outline.CalculateSize() : SizeOf(outline);

    /// <summary>Counts the bytes of replaced and deleted versions, which the store can drop before they are written. O(keys).</summary>
    public long CountOwnBytes() =>
        deferred?.Sum(static pair => pair.Key.ResponseRange is null ? VersionList.MemoryOf(pair.Value.Kvs) : VersionList.CopiesIn(pair.Value.Kvs)) ?? 0;

    /// <summary>Writes the whole message.</summary>
    public void WriteTo(IBufferWriter<byte> output)
    {
        if (IsComplete)
        {
            outline.WriteTo(output);
            return;
        }

        var from = 0;
        ToTemplate().WritePart(output, ref from, int.MaxValue);
    }

    /// <summary>Encodes all but the deferred keys. The header must be final.</summary>
    public MessageTemplate ToTemplate()
    {
        var template = new MessageTemplate();
        Add(template, outline);
        return template;
    }

    private static long FieldSize(long bytes) => 1 + KvWire.VarintSize((ulong)bytes) + bytes;

    private static TxnResponse HeadOf(TxnResponse txn) => new() { Header = txn.Header, Succeeded = txn.Succeeded };

    private static IMessage BodyOf(ResponseOp op) => op.ResponseRange ?? op.ResponsePut ?? (IMessage)op.ResponseDeleteRange;

    private static void Add(MessageTemplate template, IMessage body, VersionList list)
    {
        var bytes = body.ToByteArray();
        var (field, gap) = body switch
        {
            RangeResponse range => (RangeResponse.KvsFieldNumber, KvWire.FieldSize(range.Header.CalculateSize())),
            PutResponse => (PutResponse.PrevKvFieldNumber, bytes.Length),
            _ => (DeleteRangeResponse.PrevKvsFieldNumber, bytes.Length),
        };
        template.Add(bytes.AsSpan(0, gap));
        template.AddGap(field, list);
        template.Add(bytes.AsSpan(gap));
    }

    private void Add(MessageTemplate template, TxnResponse txn)
    {
        template.Add(HeadOf(txn).ToByteArray());
        foreach (var op in txn.Responses)
        {
            template.AddFieldHead(TxnResponse.ResponsesFieldNumber, SizeOf(op));
            if (op.ResponseTxn is { } nested)
            {
                template.AddFieldHead(ResponseOp.ResponseTxnFieldNumber, SizeOf(nested));
                Add(template, nested);
            }
            else if (deferred?.GetValueOrDefault(op) is { } list)
            {
                template.AddFieldHead((int)op.ResponseCase, BodyOf(op).CalculateSize() + list.Bytes);
                Add(template, BodyOf(op), list);
            }
            else
            {
                template.Add(op.ToByteArray());
            }
        }
    }

    private long SizeOf(TxnResponse txn) => HeadOf(txn).CalculateSize() + txn.Responses.Sum(op => FieldSize(SizeOf(op)));

    private long SizeOf(ResponseOp op)
    {
        if (op.ResponseTxn is { } nested)
        {
            return FieldSize(SizeOf(nested));
        }

        return deferred?.GetValueOrDefault(op) is { } list ? FieldSize(BodyOf(op).CalculateSize() + list.Bytes) : op.CalculateSize();
    }
}
