using System.Buffers;
using System.IO.Pipelines;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kv.Actors.Protos.Mvccpb;
using Kv.Chaos.Pressure.Store;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>Checks the keys and values in gRPC responses while they arrive. Thousands of whole lists would not fit into the harness.</summary>
internal sealed class ProtobufScanner(Evidence evidence, MessageDescriptor response)
{
    /// <summary>The flag and the length before each message.</summary>
    public const int PrefixBytes = 5;

    private static readonly ByteString _prefix = Keys.Prefix.ToBytes();

    private readonly Stack<(MessageDescriptor Type, long End)> _open = new();
    private long _position;

    public async Task ScanAsync(PipeReader body, CancellationToken cancellation)
    {
        ReadResult read;
        do
        {
            read = await body.ReadAsync(cancellation);
            var rest = read.Buffer;
            while (TryReadPart(rest) is { } length)
            {
                rest = rest.Slice(length);
            }

            body.AdvanceTo(rest.Start, rest.End);
        }
        while (!read.IsCompleted);
    }

    private static bool TryReadVarint(ref SequenceReader<byte> reader, out long value)
    {
        value = 0;
        for (var shift = 0; reader.TryRead(out var next); shift += 7)
        {
            value |= (long)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Reads a field, or the beginning of a message. Returns its length; null if it is not complete.</summary>
    private long? TryReadPart(ReadOnlySequence<byte> bytes)
    {
        while (_open.TryPeek(out var message) && message.End <= _position)
        {
            _open.Pop();
        }

        var reader = new SequenceReader<byte>(bytes);
        var isRead = _open.Count == 0 ? TryReadPrefix(ref reader) : TryReadField(ref reader);
        if (!isRead)
        {
            return null;
        }

        _position += reader.Consumed;
        return reader.Consumed;
    }

    private bool TryReadPrefix(ref SequenceReader<byte> reader)
    {
        if (!reader.TryRead(out _) || !reader.TryReadBigEndian(out int length))
        {
            return false;
        }

        _open.Push((response, _position + PrefixBytes + length));
        return true;
    }

    /// <summary>etcd's responses have only varints and fields with a length.</summary>
    private bool TryReadField(ref SequenceReader<byte> reader)
    {
        if (!TryReadVarint(ref reader, out var tag) || !TryReadVarint(ref reader, out var length))
        {
            return false;
        }

        var field = _open.Peek().Type.FindFieldByNumber(WireFormat.GetTagFieldNumber((uint)tag));
        if (field is null)
        {
            evidence.Add($"a {_open.Peek().Type.Name} has the unknown tag {tag}");
            throw new IOException("the response is malformed");
        }

        if (WireFormat.GetTagWireType((uint)tag) == WireFormat.WireType.Varint)
        {
            return true;
        }

        var type = field.FieldType == FieldType.Message ? field.MessageType : null;
        if (type is not null && type != KeyValue.Descriptor)
        {
            _open.Push((type, _position + reader.Consumed + length));
            return true;
        }

        if (!reader.TryReadExact((int)length, out var content))
        {
            return false;
        }

        if (type is not null && KeyValue.Parser.ParseFrom(content) is var entry && entry.Key.Span.StartsWith(_prefix.Span))
        {
            evidence.Received(entry.Key.Span, entry.Value.Span);
        }

        return true;
    }
}
