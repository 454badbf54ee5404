using System.Text;
using Kv.Testing;

namespace Kv.Load.Workloads;

/// <summary>Checks each key and value in the responses of one call: see <see cref="TestValues"/>. The default value checks nothing.</summary>
internal readonly struct ResponseCheck
{
    private const int KeyField = 1, ValueField = 5;
    private readonly Kind _kind;
    private readonly byte[]? _range;                           // the request

    private ResponseCheck(Kind kind, byte[]? range = null) => (_kind, _range) = (kind, range);

    private enum Kind
    {
        None,
        Range,
        RangeStream,
        Txn,
        Watch,
    }

    public static ResponseCheck For(string path, ReadOnlySpan<byte> request) => path switch
    {
        "/etcdserverpb.KV/Range" => new(Kind.Range, request.ToArray()),
        "/etcdserverpb.KV/RangeStream" => new(Kind.RangeStream, request.ToArray()),
        "/etcdserverpb.KV/Txn" => new(Kind.Txn),
        "/etcdserverpb.Watch/Watch" => new(Kind.Watch),
        _ => default,
    };

    /// <exception cref="InvalidDataException">A value is wrong, or a key was not asked for.</exception>
    public void Check(ReadOnlySpan<byte> response)
    {
        switch (_kind)
        {
            case Kind.Range: CheckRange(response, _range); break;
            case Kind.RangeStream: CheckRange(ProtoFields.Find(response, 1), _range); break;
            case Kind.Txn: CheckTxn(response); break;
            case Kind.Watch: CheckEvents(response); break;
        }
    }

    private static void CheckRange(ReadOnlySpan<byte> response, ReadOnlySpan<byte> request)
    {
        const int Entries = 2, RangeEnd = 2, KeysOnly = 8;
        var from = ProtoFields.Find(request, KeyField);
        var end = ProtoFields.Find(request, RangeEnd);
        var hasValues = ProtoFields.FindNumber(request, KeysOnly) == 0;
        for (var fields = new ProtoFields(response); fields.Next();)
        {
            if (fields.Field != Entries)
            {
                continue;
            }

            var key = ProtoFields.Find(fields.Bytes, KeyField);
            if (!request.IsEmpty && !IsInRange(key, from, end))
            {
                throw new InvalidDataException($"A read of {Encoding.UTF8.GetString(from)} has returned {Encoding.UTF8.GetString(key)}.");
            }

            if (hasValues)
            {
                TestValues.Check(key, ProtoFields.Find(fields.Bytes, ValueField));
            }
        }
    }

    private static bool IsInRange(ReadOnlySpan<byte> key, ReadOnlySpan<byte> from, ReadOnlySpan<byte> end) =>
        end.IsEmpty ? key.SequenceEqual(from) : key.SequenceCompareTo(from) >= 0 && (end is [0] || key.SequenceCompareTo(end) < 0);

    private static void CheckTxn(ReadOnlySpan<byte> response)
    {
        const int Responses = 3, Range = 1;
        for (var fields = new ProtoFields(response); fields.Next();)
        {
            if (fields.Field == Responses)
            {
                CheckRange(ProtoFields.Find(fields.Bytes, Range), request: []);
            }
        }
    }

    private static void CheckEvents(ReadOnlySpan<byte> response)
    {
        const int Events = 11, Type = 1, Current = 2, Previous = 3;
        for (var fields = new ProtoFields(response); fields.Next();)
        {
            if (fields.Field != Events)
            {
                continue;
            }

            var current = ProtoFields.Find(fields.Bytes, Current);
            var key = ProtoFields.Find(current, KeyField);
            var isPut = ProtoFields.FindNumber(fields.Bytes, Type) == 0;
            if (isPut)
            {
                TestValues.Check(key, ProtoFields.Find(current, ValueField));
            }

            if (ProtoFields.Find(fields.Bytes, Previous) is { IsEmpty: false } previous)
            {
                TestValues.Check(key, ProtoFields.Find(previous, ValueField));
            }
        }
    }
}
