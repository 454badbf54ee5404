using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>The headers of one request, validated by RFC 9113, section 8. Each connection reuses one instance.</summary>
/// <remarks>
/// A proxy or client library may send any <c>:authority</c> or thousands of metadata fields, and neither ends the connection. Of a very long header list, only
/// the first fields and those that this server reads are kept.
/// </remarks>
internal sealed class RequestHead
{
    /// <summary>Limit of the header list size as HPACK counts it; the same as in grpc-go.</summary>
    public const int MaxListBytes = 16 * 1024 * 1024;

    /// <summary>Limits of the kept fields: for ordinary fields, and for those that this server reads.</summary>
    private const int MaxFields = 64, MaxKnownFields = 96, MaxBytes = 16 * 1024, MaxKnownBytes = 1024 * 1024;

    /// <summary>Headers up to this size are not accounted for as memory.</summary>
    private const int FreeBytes = 1024;

    private static readonly SearchValues<byte> _methodBytes = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-"u8);
    private readonly List<HeaderField> _fields = [];
    private HeaderField? _method, _contentType, _authority;
    private string? _problem;                                  // describes the last invalid field
    private int _authorities, _hosts, _schemes, _kept;
    private long _bytes;
    private bool _hasRegular;

    /// <summary>The error to reset the stream with, or none.</summary>
    public Http2Error Reset { get; private set; }

    /// <summary>The HTTP status and the text with which the request is refused; null when it is not.</summary>
    public (int Status, string Text)? Refusal { get; private set; }

    /// <summary>Whether it is a gRPC call by its content type.</summary>
    public bool IsCall { get; private set; }

    /// <summary><c>:path</c>; null when there is none.</summary>
    public HeaderField? Path { get; private set; }

    /// <summary><c>:method</c>.</summary>
    public ReadOnlySpan<byte> Method => _method is null ? [] : _method.Value;

    /// <summary><c>content-type</c>; null when there is none.</summary>
    public HeaderField? ContentType => _contentType;

    /// <summary><c>content-length</c>; null when there is none.</summary>
    public long? ContentLength { get; private set; }

    /// <summary><c>:authority</c>, or else <c>host</c>. HTTP endpoints may use it; gRPC calls do not.</summary>
    public string Host => _authority?.Text ?? "";

    /// <summary>The other fields, in order. The previous request's array is reused when the fields are the same.</summary>
    public HeaderField[] Fields { get; private set; } = [];

    /// <summary>Memory that the head takes for this request alone; 0 for a small one.</summary>
    public int HeldBytes { get; private set; }

    /// <summary>Adds the next header field.</summary>
    public void Add(HeaderField field)
    {
        _bytes += field.Size;
        if (_bytes > MaxListBytes && Reset == Http2Error.None)
        {
            Reset = Http2Error.FrameSize;
        }

        if (Reset != Http2Error.None)
        {
            return;
        }

        if (field.Kind == FieldKind.Invalid || (field.IsPseudo && _hasRegular))
        {
            Reset = Http2Error.Protocol;
            return;
        }

        _hasRegular |= !field.IsPseudo;
        _problem = field.Problem ?? _problem;
        switch (field.Kind)
        {
            case FieldKind.Method:
                Expect(_method is null && field.Value.Length > 0);
                _method = field;
                break;
            case FieldKind.Path:
                Expect(Path is null && field.Value.Length > 0);
                Path = field;
                break;
            case FieldKind.Authority:
                Expect(++_authorities == 1);
                _authority = field;
                break;
            case FieldKind.Scheme:
                Expect(++_schemes == 1 && field.Value.Length > 0);
                break;
            case FieldKind.ContentLength:
                Expect(long.TryParse(field.Value, NumberStyles.None, CultureInfo.InvariantCulture, out var length) && length == (ContentLength ?? length));
                ContentLength = length;
                Keep(field, MaxFields, MaxBytes);
                break;
            case FieldKind.Host:
                _hosts++;
                _authority ??= field;
                break;
            case FieldKind.ContentType:
                _contentType ??= field;
                break;
            case FieldKind.Known:
                Keep(field, MaxKnownFields, MaxKnownBytes);
                break;
            case FieldKind.Other:
                Keep(field, MaxFields, MaxBytes);
                break;
        }
    }

    /// <summary>Validates the headers as a whole, after the last field.</summary>
    /// <param name="endsStream">Whether the request has no data.</param>
    public void Finish(bool endsStream)
    {
        var isConnect = Method.SequenceEqual("CONNECT"u8);
        Expect(isConnect ? Path is null && _schemes == 0 && _authorities == 1 : _method is not null && Path is not null && _schemes == 1);
        Expect(!endsStream || ContentLength is null or 0);
        IsCall = _contentType is not null && IsGrpcType(_contentType.Value);
        HeldBytes = (Path?.Size ?? 0) + (_authority?.Size ?? 0);
        if (!Fields.AsSpan().SequenceEqual(CollectionsMarshal.AsSpan(_fields)))
        {
            Fields = [.. _fields];
            HeldBytes += _kept;
        }

        HeldBytes = HeldBytes > FreeBytes ? HeldBytes : 0;
        var isPost = Method.SequenceEqual("POST"u8);
        if (Reset != Http2Error.None)
        {
            return;
        }

        if (_hosts > 1)
        {
            Refusal = (400, $"num values of :authority: {_authorities}, num values of host: {_hosts}, both must only have 1 value as per HTTP/2 spec");
        }
        else if (IsCall && _problem is not null)
        {
            Refusal = (400, _problem);
        }
        else if (!isPost && (IsCall || isConnect || Method.ContainsAnyExcept(_methodBytes)))
        {
            Refusal = (405, $"Received a HEADERS frame with :method \"{Encoding.UTF8.GetString(Method)}\" which should be POST");
        }
    }

    /// <summary>Resets the instance for the next request.</summary>
    public void Clear()
    {
        _fields.Clear();
        Fields = _kept > HpackDecoder.TableBytes ? [] : Fields;      // more than the client's table can repeat, so keeping them would only use memory
        (_method, Path, _contentType, _authority, _problem, Refusal, Reset) = (null, null, null, null, null, null, Http2Error.None);
        (_authorities, _hosts, _schemes, _kept, _bytes, _hasRegular) = (0, 0, 0, 0, 0, false);
        ContentLength = null;
    }

    /// <summary>Whether a content type is gRPC's: <c>application/grpc</c>, <c>application/grpc+proto</c>.</summary>
    private static bool IsGrpcType(ReadOnlySpan<byte> type) =>
        type.Length >= 16 && Ascii.EqualsIgnoreCase(type[..16], "application/grpc"u8) && (type.Length == 16 || type[16] is (byte)'+' or (byte)';');

    private void Expect(bool isSo)
    {
        if (!isSo && Reset == Http2Error.None)
        {
            Reset = Http2Error.Protocol;
        }
    }

    private void Keep(HeaderField field, int maxFields, int maxBytes)
    {
        if (_fields.Count < maxFields && _kept + field.Size <= maxBytes)
        {
            _fields.Add(field);
            _kept += field.Size;
        }
    }
}
