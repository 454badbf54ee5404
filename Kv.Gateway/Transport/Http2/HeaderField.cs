using System.Buffers;
using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>Kinds of request header fields, by their treatment in this server.</summary>
internal enum FieldKind
{
    /// <summary>The name or value is not allowed: the request is refused.</summary>
    Invalid,

    /// <summary>The field <c>:method</c>.</summary>
    Method,

    /// <summary>The field <c>:path</c>.</summary>
    Path,

    /// <summary>The field <c>:authority</c>.</summary>
    Authority,

    /// <summary>The field <c>:scheme</c>.</summary>
    Scheme,

    /// <summary>The field <c>host</c>.</summary>
    Host,

    /// <summary>The field <c>content-type</c>.</summary>
    ContentType,

    /// <summary>The field <c>content-length</c>.</summary>
    ContentLength,

    /// <summary>A field that gRPC or the application reads. It is kept even when the header list is very long.</summary>
    Known,

    /// <summary>Other metadata of the client.</summary>
    Other,
}

/// <summary>A header field with its kind, which is determined once and cached in the connection's HPACK table.</summary>
/// <param name="name">Bytes of the name; not copied.</param>
/// <param name="value">Bytes of the value; not copied.</param>
/// <param name="staticIndex">Index of the name in HPACK's static table, 1 to 61; 0 for a literal name.</param>
/// <param name="known">Names of the fields that the application reads, in lower case.</param>
internal sealed class HeaderField(byte[] name, byte[] value, int staticIndex, byte[][] known)
{
    /// <summary>Size of a table entry in addition to its name and value (RFC 7541, section 4.1).</summary>
    private const int Overhead = 32;

    private string? _nameText, _text;

    private static readonly SearchValues<byte> _nameBytes = SearchValues.Create("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz"u8);
    private static readonly SearchValues<byte> _controls = SearchValues.Create(
        [.. Enumerable.Range(0, 32).Where(static b => b != '\t').Select(static b => (byte)b), 0x7f]);

    private static readonly byte[][] _connectionNames =
        [[.. "connection"u8], [.. "proxy-connection"u8], [.. "keep-alive"u8], [.. "transfer-encoding"u8], [.. "upgrade"u8]];

    public byte[] Name { get; } = name;

    public byte[] Value { get; } = value;

    public int StaticIndex { get; } = staticIndex;

    /// <summary>Size of the field in tables and limits.</summary>
    public int Size => Name.Length + Value.Length + Overhead;

    public FieldKind Kind { get; } = Classify(name, value, known);

    /// <summary>Why a gRPC call with this field is refused; null for a field that is well-formed.</summary>
    public string? Problem { get; } = ProblemOf(name, value);

    /// <summary>Whether this is a pseudo-header, whose name begins with a colon.</summary>
    public bool IsPseudo => Name is [(byte)':', ..];

    public string NameText => _nameText ??= Encoding.ASCII.GetString(Name);

    /// <summary>The value as text.</summary>
    public string Text => _text ??= Encoding.Latin1.GetString(Value);

    /// <summary>The route for this field's path, cached for all requests that repeat the field; null when there is none.</summary>
    public object? Route { get; set; }

    /// <summary>Whether this is the field of that name, in lower case.</summary>
    public bool IsNamed(string name) => Ascii.Equals(Name, name);

    /// <summary>Validates the name and value, then classifies the field.</summary>
    private static FieldKind Classify(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, byte[][] known)
    {
        if (value.ContainsAny(_controls))
        {
            return FieldKind.Invalid;
        }

        if (name is [(byte)':', .. var pseudo])
        {
            return pseudo.SequenceEqual("path"u8) ? FieldKind.Path
                : pseudo.SequenceEqual("authority"u8) ? FieldKind.Authority
                : pseudo.SequenceEqual("method"u8) ? FieldKind.Method
                : pseudo.SequenceEqual("scheme"u8) ? FieldKind.Scheme
                : FieldKind.Invalid;
        }

        if (name.IsEmpty || name.ContainsAnyExcept(_nameBytes) || IsConnectionSpecific(name, value))
        {
            return FieldKind.Invalid;
        }

        if (name.SequenceEqual("host"u8))
        {
            return FieldKind.Host;
        }

        if (name.SequenceEqual("content-length"u8))
        {
            return FieldKind.ContentLength;
        }

        return name.SequenceEqual("content-type"u8) ? FieldKind.ContentType
            : name.StartsWith("grpc-"u8) || IsOneOf(known, name) ? FieldKind.Known
            : FieldKind.Other;
    }

    /// <summary>Whether a field belongs to HTTP/1.1 only (RFC 9113, section 8.2.2).</summary>
    private static bool IsConnectionSpecific(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
        name.SequenceEqual("te"u8) ? !Ascii.EqualsIgnoreCase(value, "trailers"u8) : IsOneOf(_connectionNames, name);

    private static string? ProblemOf(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
        BinaryMetadata.IsName(name) ? BinaryMetadata.Problem(name, value)
        : name.SequenceEqual("grpc-timeout"u8) && GrpcTimeout.Problem(Encoding.Latin1.GetString(value)) is { } wrong ? $"malformed grpc-timeout: {wrong}"
        : null;

    private static bool IsOneOf(byte[][] names, ReadOnlySpan<byte> name)
    {
        foreach (var one in names)
        {
            if (name.SequenceEqual(one))
            {
                return true;
            }
        }

        return false;
    }
}
