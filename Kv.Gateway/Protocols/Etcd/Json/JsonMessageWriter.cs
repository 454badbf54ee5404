using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Google.Protobuf.Reflection;
using Kv.Gateway.Http2;

namespace Kv.Gateway.Json;

/// <summary>
/// Converts a protobuf message to JSON field by field, directly from its bytes, so that the caller can send the beginning before
/// the end is encoded.
/// </summary>
/// <remarks>
/// Names are those of the .proto file, zero values are omitted, 64-bit numbers are strings, enums are names, and bytes are base64. The elements of a list
/// must be adjacent, as every protobuf library writes them.
/// </remarks>
internal sealed class JsonMessageWriter
{
    private const int VarintWire = 0, LengthWire = 2;

    private readonly Utf8JsonWriter _json;
    private readonly Stack<Level> _levels = [];
    private readonly DataQueue _message;
    private readonly ArrayBufferWriter<byte> _piece;
    private int _read;                                         // bytes of the piece
    private FieldDescriptor? _text;                            // the string or bytes field that is partly written; null if it is unknown and skipped
    private long _textBytes;                                   // the rest of that field

    /// <summary>Begins the message's object.</summary>
    /// <param name="json">The writer, at a position where a value is allowed.</param>
    /// <param name="message">The message's bytes, which are taken as they are needed.</param>
    /// <param name="pieceBytes">The most that is taken, and converted, at a time.</param>
    public JsonMessageWriter(Utf8JsonWriter json, DataQueue message, MessageDescriptor type, int pieceBytes = 8 * 1024)
    {
        (_json, _message) = (json, message);
        _piece = new ArrayBufferWriter<byte>(Math.Clamp(message.Length, 1, pieceBytes));
        Open(type, message.Length);
    }

    private long Left => _message.Length + (_piece.WrittenCount - _read);

    /// <summary>Writes the next field or a piece of it, or ends an object.</summary>
    /// <returns>False when the whole message is written.</returns>
    /// <exception cref="InvalidDataException">The bytes are not a message of that type.</exception>
    public bool WriteNext()
    {
        if (_textBytes > 0)
        {
            ContinueText();
            return true;
        }

        var level = _levels.Peek();
        if (Left <= level.Left)
        {
            EndList(level);
            _json.WriteEndObject();
            _levels.Pop();
            return _levels.Count > 0;
        }

        var tag = ReadVarint();
        var wire = (int)(tag & 7);
        var field = level.Type.FindFieldByNumber((int)(tag >> 3));
        if (wire is not (VarintWire or LengthWire))
        {
            throw new InvalidDataException($"{level.Type.FullName} has a field of wire type {wire}, which etcd's API does not use.");
        }

        if (field is null)
        {
            var skipped = ReadVarint();
            BeginText(field: null, wire == LengthWire ? (long)skipped : 0);
            return true;
        }

        if (field != level.List)
        {
            EndList(level);
        }

        if (field.IsRepeated && level.List is null)
        {
            _json.WriteStartArray(field.Name);
            level.List = field;
        }

        if (wire == VarintWire)
        {
            WriteNumber(field, ReadVarint());
        }
        else
        {
            WriteLong(field, (long)ReadVarint());
        }

        return true;
    }

    private void Open(MessageDescriptor type, long bytes)
    {
        _json.WriteStartObject();
        _levels.Push(new Level(type, Left - bytes));
    }

    private void EndList(Level level)
    {
        if (level.List is not null)
        {
            _json.WriteEndArray();
            level.List = null;
        }
    }

    /// <summary>Writes a length-delimited field: a message, bytes, a string or packed numbers.</summary>
    private void WriteLong(FieldDescriptor field, long bytes)
    {
        if (field.FieldType is not (FieldType.Message or FieldType.Bytes or FieldType.String))
        {
            for (var end = Left - bytes; Left > end;)
            {
                WriteNumber(field, ReadVarint());
            }

            return;
        }

        if (field.FieldType == FieldType.Message)
        {
            WriteName(field);
            Open(field.MessageType, bytes);
            return;
        }

        if (bytes != 0 || field.IsRepeated || field.HasPresence)
        {
            WriteName(field);
            BeginText(field, bytes);
        }
    }

    private void BeginText(FieldDescriptor? field, long bytes)
    {
        if (bytes < 0 || bytes > Left)
        {
            throw new InvalidDataException($"A field of {bytes} bytes does not fit into the message.");
        }

        (_text, _textBytes) = (field, bytes);
        ContinueText(isFirst: true);
    }

    private void ContinueText(bool isFirst = false)
    {
        var piece = Take(_textBytes);
        _textBytes -= piece.Length;
        if (_text is not null)
        {
            WriteText(_text, piece, isWhole: isFirst && _textBytes == 0, isLast: _textBytes == 0);
        }
    }

    private void WriteText(FieldDescriptor field, ReadOnlySpan<byte> piece, bool isWhole, bool isLast)
    {
        switch (field.FieldType, isWhole)
        {
            case (FieldType.Bytes, true):
                _json.WriteBase64StringValue(piece);
                break;
            case (FieldType.Bytes, false):
                _json.WriteBase64StringSegment(piece, isLast);
                break;
            case (_, true):
                _json.WriteStringValue(piece);
                break;
            default:
                _json.WriteStringValueSegment(piece, isLast);
                break;
        }
    }

    private void WriteNumber(FieldDescriptor field, ulong number)
    {
        if (number == 0 && !field.IsRepeated && !field.HasPresence)
        {
            return;
        }

        WriteName(field);
        switch (field.FieldType)
        {
            case FieldType.Bool:
                _json.WriteBooleanValue(number != 0);
                break;
            case FieldType.Int64:
                _json.WriteStringValue(((long)number).ToString(CultureInfo.InvariantCulture));
                break;
            case FieldType.UInt64:
                _json.WriteStringValue(number.ToString(CultureInfo.InvariantCulture));
                break;
            case FieldType.Int32:
                _json.WriteNumberValue((int)number);
                break;
            case FieldType.UInt32:
                _json.WriteNumberValue((uint)number);
                break;
            case FieldType.Enum when field.EnumType.FindValueByNumber((int)number) is { } named:
                _json.WriteStringValue(named.Name);
                break;
            case FieldType.Enum:
                _json.WriteNumberValue((int)number);
                break;
            default:
                throw new InvalidDataException($"{field.FullName} is a {field.FieldType}, which etcd's API does not use.");
        }
    }

    private void WriteName(FieldDescriptor field)
    {
        if (!field.IsRepeated)
        {
            _json.WritePropertyName(field.Name);
        }
    }

    /// <summary>Takes the next bytes, up to the end of the piece.</summary>
    private ReadOnlySpan<byte> Take(long most)
    {
        if (_read == _piece.WrittenCount)
        {
            _read = 0;
            _piece.ResetWrittenCount();
            _message.MoveTo(_piece, Math.Min(_message.Length, _piece.Capacity));
        }

        var taken = _piece.WrittenSpan.Slice(_read, (int)Math.Min(most, _piece.WrittenCount - _read));
        _read += taken.Length;
        return taken;
    }

    private ulong ReadVarint()
    {
        var (value, shift) = (0UL, 0);
        byte next;
        do
        {
            if (shift > 63 || Left == 0)
            {
                throw new InvalidDataException("A number in the message does not end.");
            }

            next = Take(1)[0];
            value |= (ulong)(next & 0x7f) << shift;
            shift += 7;
        }
        while (next >= 0x80);
        return value;
    }

    /// <summary>An object that is being written.</summary>
    /// <param name="Left">Number of bytes of the whole message after this object.</param>
    private sealed record Level(MessageDescriptor Type, long Left)
    {
        /// <summary>The list that is being written.</summary>
        public FieldDescriptor? List { get; set; }
    }
}
