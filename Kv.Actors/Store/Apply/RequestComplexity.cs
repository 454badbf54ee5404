using Google.Protobuf.Reflection;
using Kv.Actors.Raft;

namespace Kv.Actors.Apply;

/// <summary>
/// Finds encoded requests whose parsing would take far more memory or time than their size suggests. Clients need no credentials to have them parsed.
/// </summary>
/// <remarks>
/// <code>
///  0a 00  0a 00  0a 00 …            a part of two bytes becomes an object of a hundred
///  0a 04 28 01 28 01  0a 00  0a 00 …   a oneof that is set again and again: its lists are copied each time, so time grows with the square of the size
/// </code>
/// No client library encodes a oneof twice.
/// </remarks>
public static class RequestComplexity
{
    /// <summary>Parts of this average size take memory in proportion to their request, so their number needs no further limit.</summary>
    internal const int BytesPerPart = 24;

    /// <summary>The nesting depth of transactions beyond which protobuf refuses to parse.</summary>
    private const int MaxDepth = 100;

    private const int LeastLimit = 10_000, Lists = 4;

    /// <summary>Returns the number of compares and operations that a transaction may have, those of nested ones included.</summary>
    /// <param name="maxOps">Limit of each list: <c>--max-txn-ops</c>.</param>
    public static int MaxTxnParts(int maxOps) => (int)Math.Min(int.MaxValue / 2, Math.Max(LeastLimit, (long)Lists * maxOps));

    /// <summary>Whether a transaction has more parts than the limit, or an operation with several requests.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid message.</exception>
    public static bool IsTxnExcessive(ReadOnlyMemory<byte> txn, int maxParts)
    {
        try
        {
            return CountParts(txn, maxParts, MaxDepth) > maxParts;
        }
        catch (RaftWireException bad)
        {
            throw new InvalidDataException(bad.Message, bad);
        }
    }

    /// <summary>Whether a message of a watch stream has several requests.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid message.</exception>
    public static bool IsWatchExcessive(ReadOnlyMemory<byte> watch)
    {
        try
        {
            return HasSeveralRequests(watch, last: 3);
        }
        catch (RaftWireException bad)
        {
            throw new InvalidDataException(bad.Message, bad);
        }
    }

    /// <summary>
    /// Whether a message, or one in it, has a field of a wire type that protobuf does not have. Its parser skips them where it skips unknown fields.
    /// </summary>
    public static bool HasBadWireType(ReadOnlyMemory<byte> message, MessageDescriptor type)
    {
        ArgumentNullException.ThrowIfNull(type);
        const int StartGroup = 3, EndGroup = 4, Last = 5;
        try
        {
            var reader = new ProtoReader(message);
            while (reader.NextField() is > 0 and var number)
            {
                if (reader.WireType is StartGroup or EndGroup or > Last)
                {
                    return reader.WireType > Last;             // etcd has no group fields, and anything may follow one
                }

                if (!reader.HasBytes || type.FindFieldByNumber(number) is not { FieldType: FieldType.Message } field)
                {
                    reader.Skip();
                }
                else if (HasBadWireType(reader.Bytes(), field.MessageType))
                {
                    return true;
                }
            }

            return false;
        }
        catch (RaftWireException)
        {
            return false;                                      // any other error is left to the parser
        }
    }

    /// <summary>Whether a message sets more than one field of a oneof whose field numbers start at 1.</summary>
    private static bool HasSeveralRequests(ReadOnlyMemory<byte> message, int last)
    {
        var reader = new ProtoReader(message);
        var count = 0;
        while (count <= 1 && reader.NextField() is > 0 and var field)
        {
            count += field <= last && reader.HasBytes ? 1 : 0;
            reader.Skip();
        }

        return count > 1;
    }

    /// <summary>Counts parts, and stops at the limit. An operation with several requests counts as exceeding it.</summary>
    private static int CountParts(ReadOnlyMemory<byte> txn, int maxParts, int depth)
    {
        const int Compare = 1, Failure = 3, Nested = 4;
        var reader = new ProtoReader(txn);
        var count = 0;
        while (count <= maxParts && reader.NextField() is > 0 and var list)
        {
            if (list > Failure || !reader.HasBytes)
            {
                reader.Skip();
                continue;
            }

            count++;
            var part = reader.Bytes();
            if (list == Compare)
            {
                continue;
            }

            if (HasSeveralRequests(part, Nested))
            {
                return maxParts + 1;
            }

            var operation = new ProtoReader(part);
            while (operation.NextField() is > 0 and var field)
            {
                if (field != Nested || !operation.HasBytes)
                {
                    operation.Skip();
                }
                else
                {
                    count += depth > 0 ? CountParts(operation.Bytes(), maxParts - count, depth - 1) : throw operation.Bad("transactions are nested too deeply");
                }
            }
        }

        return count;
    }
}
