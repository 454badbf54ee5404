using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Actors.Model;

namespace Kv.Gateway.Json;

/// <summary>Reads protobuf messages from JSON as etcd's gateway does.</summary>
/// <remarks>
/// Google.Protobuf's JsonParser is not used: it refuses unpadded and URL-safe base64, fails on unknown enum names, accepts a field twice under its two names,
/// and builds a token for every value of an unknown field. This reader skips unknown fields in place.
/// </remarks>
internal static class JsonMessageReader
{
    /// <summary>Maximum nesting of objects and lists; higher than protobuf's own limit for nested messages.</summary>
    private const int MaxDepth = 256;

    /// <summary>Characters of an invalid value that an error message quotes.</summary>
    private const int MaxQuoted = 64;

    private static readonly ConcurrentDictionary<MessageDescriptor, Dictionary<string, FieldDescriptor>> _fieldsOf = new();

    /// <summary>Reads one message.</summary>
    /// <param name="json">Exactly one JSON value.</param>
    /// <param name="maxMessages">Maximum number of nested messages. An empty message is two bytes of JSON but takes a hundred times that in memory.</param>
    /// <exception cref="RpcException">INVALID_ARGUMENT, with field, line and column.</exception>
    public static IMessage Read(ReadOnlySpan<byte> json, MessageDescriptor type, int maxMessages)
    {
        if (!Utf8.IsValid(json))
        {
            throw Invalid("proto: syntax error: invalid UTF-8 in JSON");
        }

        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            reader.Read();
            return Message(ref reader, json, type, new Budget(maxMessages));
        }
        catch (JsonException syntax)
        {
            throw Invalid(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"proto: syntax error (line {syntax.LineNumber + 1}:{syntax.BytePositionInLine + 1}): the request is not valid JSON"));
        }
    }

    /// <summary>INVALID_ARGUMENT with a text.</summary>
    public static RpcException Invalid(string text) => new(new Status(StatusCode.InvalidArgument, text));

    private static IMessage Message(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, MessageDescriptor type, Budget left)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw Wrong(reader, json, "message", type.Name);
        }

        left.Take();
        var message = type.Parser.ParseFrom(ReadOnlySpan<byte>.Empty);
        var fields = _fieldsOf.GetOrAdd(type, static type => NamesOf(type));
        var seen = new HashSet<object>();                      // fields, and the oneofs of which one is set
        while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
        {
            if (!fields.TryGetValue(Text(reader, json), out var field))
            {
                reader.Skip();
                continue;
            }

            if (!seen.Add(field))
            {
                throw Invalid($"proto: {Place(reader, json)}: duplicate field \"{field.Name}\"");
            }

            reader.Read();
            if (reader.TokenType == JsonTokenType.Null)
            {
                continue;
            }

            if (field.RealContainingOneof is { } oneof && !seen.Add(oneof))
            {
                throw Invalid($"proto: {Place(reader, json)}: error parsing \"{field.Name}\", oneof {oneof.FullName} is already set");
            }

            if (field.IsRepeated)
            {
                List(ref reader, json, field, (IList)field.Accessor.GetValue(message), left);
            }
            else if (Value(ref reader, json, field, left) is { } value)
            {
                field.Accessor.SetValue(message, value);
            }
        }

        return message;
    }

    private static void List(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, FieldDescriptor field, IList list, Budget left)
    {
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw Wrong(reader, json, "list", field.Name);
        }

        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (Value(ref reader, json, field, left) is { } value)
            {
                list.Add(value);
            }
        }
    }

    /// <summary>Reads a value in the form that the field's accessor needs; null for an unknown enum name, which counts as missing.</summary>
    private static object? Value(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, FieldDescriptor field, Budget left)
    {
        var kind = field.FieldType;
        return (kind, reader.TokenType) switch
        {
            (FieldType.Message, _) => Message(ref reader, json, field.MessageType, left),
            (FieldType.Bool, JsonTokenType.True or JsonTokenType.False) => reader.GetBoolean(),
            (FieldType.String, JsonTokenType.String) => Text(reader, json),
            (FieldType.Bytes, JsonTokenType.String) when TryReadBase64(Text(reader, json), out var bytes) => UnsafeByteOperations.UnsafeWrap(bytes),
            (FieldType.Enum, JsonTokenType.String) => field.EnumType.FindValueByName(Text(reader, json))?.Number,
            (FieldType.Int32 or FieldType.Enum, JsonTokenType.Number or JsonTokenType.String) when Number(reader, json) is >= int.MinValue
                and <= int.MaxValue and var number => (int)number,
            (FieldType.UInt32, JsonTokenType.Number or JsonTokenType.String) when Number(reader, json) is >= uint.MinValue
                and <= uint.MaxValue and var number => (uint)number,
            (FieldType.Int64, JsonTokenType.Number or JsonTokenType.String) when Number(reader, json) is >= long.MinValue and <= long.MaxValue and var number =>
                (long)number,
            (FieldType.UInt64, JsonTokenType.Number or JsonTokenType.String) when Number(reader, json) is >= ulong.MinValue
                and <= ulong.MaxValue and var number => (ulong)number,
            _ => throw Wrong(reader, json, kind.ToString().ToLowerInvariant(), field.Name),
        };
    }

    /// <summary>Reads a whole number, also as <c>1.0</c>, <c>1e0</c> or in quotes; null for anything else.</summary>
    private static decimal? Number(in Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        ReadOnlySpan<byte> text = reader.TokenType == JsonTokenType.String ? Encoding.UTF8.GetBytes(Text(reader, json)) : reader.ValueSpan;
        return IsNumber(text) && decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && decimal.IsInteger(number)
            ? number
            : null;
    }

    /// <summary>Whether text is exactly a JSON number: no spaces, no plus sign, no leading zeros.</summary>
    private static bool IsNumber(ReadOnlySpan<byte> text)
    {
        if (text is [] or [<= (byte)' ', ..])
        {
            return false;
        }

        try
        {
            var reader = new Utf8JsonReader(text);
            return reader.Read() && reader.TokenType == JsonTokenType.Number && reader.ValueSpan.Length == text.Length;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Decodes standard or URL-safe base64, with or without padding, ignoring line breaks.</summary>
    private static bool TryReadBase64(string text, out byte[] bytes)
    {
        var plain = text.AsSpan().ContainsAny("-_\r\n")
            ? text.Replace('-', '+').Replace('_', '/').Replace("\r", "", StringComparison.Ordinal).Replace("\n", "", StringComparison.Ordinal)
            : text;
        var missing = plain.EndsWith('=') ? 0 : (4 - plain.Length % 4) % 4;
        plain = missing == 0 ? plain : plain.PadRight(plain.Length + missing, '=');
        bytes = new byte[plain.Length / 4 * 3];
        if (plain.AsSpan().ContainsAny(" \t") || !Base64Text.TryDecode(plain, bytes, out var length))
        {
            return false;
        }

        Array.Resize(ref bytes, length);
        return true;
    }

    private static string Text(in Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        try
        {
            return reader.GetString()!;
        }
        catch (InvalidOperationException)                      // an escaped unpaired surrogate
        {
            throw Invalid($"proto: {Place(reader, json)}: invalid escape in text");
        }
    }

    private static RpcException Wrong(in Utf8JsonReader reader, ReadOnlySpan<byte> json, string kind, string name)
    {
        var value = Encoding.UTF8.GetString(reader.ValueSpan[..Math.Min(reader.ValueSpan.Length, MaxQuoted)]);
        return Invalid(
            $"proto: {Place(reader, json)}: invalid value for {kind} field {name}: {(reader.TokenType == JsonTokenType.String ? $"\"{value}\"" : value)}");
    }

    /// <summary>Describes the reader's position as etcd does.</summary>
    private static string Place(in Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        var before = json[..(int)reader.TokenStartIndex];
        return string.Create(CultureInfo.InvariantCulture, $"(line {before.Count((byte)'\n') + 1}:{before.Length - before.LastIndexOf((byte)'\n')})");
    }

    /// <summary>Counts the messages of a request.</summary>
    private sealed class Budget(int max)
    {
        private int _taken;

        public void Take()
        {
            if (++_taken > max)
            {
                throw Invalid(string.Create(CultureInfo.InvariantCulture, $"proto: more than {max} messages in one request"));
            }
        }
    }

    /// <summary>Fields by the name in the .proto file and by its form in camelCase.</summary>
    private static Dictionary<string, FieldDescriptor> NamesOf(MessageDescriptor type)
    {
        var fields = type.Fields.InDeclarationOrder().ToDictionary(static field => field.Name, StringComparer.Ordinal);
        foreach (var field in type.Fields.InDeclarationOrder())
        {
            fields.TryAdd(field.JsonName, field);
        }

        return fields;
    }
}
