using System.Buffers;
using System.Globalization;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>The header blocks of gRPC responses.</summary>
internal static class GrpcHeaders
{
    public const string ContentType = "application/grpc";

    private static readonly SearchValues<char> _metadataName = SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789-_.");

    /// <summary>An overloaded server sends one refusal thousands of times a second.</summary>
    private static volatile Encoded? _lastOnly;

    /// <summary>Headers sent before the first message.</summary>
    public static byte[] Begin { get; } = new HpackWriter().Status(200).ContentType(ContentType).ToArray();

    /// <summary>Trailers with the status OK.</summary>
    public static byte[] Ok { get; } = End(new HpackWriter(), Status.DefaultSuccess, null);

    /// <summary>Headers with metadata, sent before the first message.</summary>
    public static byte[] BeginWith(Metadata headers) => Add(new HpackWriter().Status(200).ContentType(ContentType), headers).ToArray();

    /// <summary>Trailers with a status, sent after the last message.</summary>
    public static byte[] EndWith(Status status, Metadata? trailers) =>
        status.StatusCode == StatusCode.OK && trailers is not { Count: > 0 } ? Ok : End(new HpackWriter(), status, trailers);

    /// <summary>Headers and status in one block, for a response without messages.</summary>
    public static byte[] Only(Status status, Metadata? trailers, int httpStatus = 200)
    {
        var isPlain = trailers is null && httpStatus == 200;
        if (isPlain && _lastOnly is { } last && last.Code == status.StatusCode && ReferenceEquals(last.Detail, status.Detail))
        {
            return last.Block;
        }

        var block = End(new HpackWriter().Status(httpStatus).ContentType(ContentType), status, trailers);
        if (isPlain)
        {
            _lastOnly = new Encoded(status.StatusCode, status.Detail, block);
        }

        return block;
    }

    /// <summary>Adds a header to the metadata that the service sees, unless it belongs to HTTP or gRPC.</summary>
    public static void AddTo(Metadata metadata, string name, string value)
    {
        if (name is "te" or "content-type" or "content-length" or "transfer-encoding" || name.StartsWith("grpc-", StringComparison.Ordinal)
            || name.AsSpan().ContainsAnyExcept(_metadataName))
        {
            return;
        }

        if (!name.EndsWith(Metadata.BinaryHeaderSuffix, StringComparison.Ordinal))
        {
            metadata.Add(name, value);
            return;
        }

        if (BinaryMetadata.TryDecode(value, out var bytes))
        {
            metadata.Add(name, bytes);
        }
    }

    private static byte[] End(HpackWriter block, Status status, Metadata? trailers)
    {
        block.Field("grpc-status", ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture));
        if (!string.IsNullOrEmpty(status.Detail))
        {
            block.Field("grpc-message", GrpcText.Encode(status.Detail));
        }

        return Add(block, trailers ?? []).ToArray();
    }

    private static HpackWriter Add(HpackWriter block, Metadata metadata)
    {
        foreach (var entry in metadata)
        {
            block.Field(entry.Key, entry.IsBinary ? Convert.ToBase64String(entry.ValueBytes) : entry.Value);
        }

        return block;
    }

    private sealed record Encoded(StatusCode Code, string Detail, byte[] Block);
}
