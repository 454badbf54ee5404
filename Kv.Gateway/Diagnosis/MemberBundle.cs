using System.IO.Compression;
using System.Text.Json;
using Google.Protobuf;
using Kv.Actors.Metrics;

namespace Kv.Gateway.Diagnosis;

/// <summary>A member's part of <c>kvactors status --bundle</c>, as lines of text.</summary>
internal sealed record MemberBundle(IReadOnlyList<string> Settings, IReadOnlyList<string> Warnings, IReadOnlyList<string> Metrics)
{
    /// <summary>Collects this member's part. It is compressed, because the metrics of many tenants would exceed a message between members.</summary>
    public static ByteString Pack(ProtocolContext context)
    {
        var settings = context.Insight.ListSettings().Select(UrlSecrets.Remove);
        var warnings = context.Warnings?.Lines ?? [];
        var metrics = MetricsText.Write(context.Metrics.Registry).Split('\n').Where(static line => line is [not '#', ..]);
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal))
        {
            JsonSerializer.Serialize(gzip, new MemberBundle([.. settings], warnings, [.. metrics]), StatusWire.Default.MemberBundle);
        }

        return UnsafeByteOperations.UnsafeWrap(packed.ToArray());
    }

    public static MemberBundle? Unpack(ByteString packed)
    {
        using var gzip = new GZipStream(new MemoryStream(packed.ToByteArray()), CompressionMode.Decompress);
        return JsonSerializer.Deserialize(gzip, StatusWire.Default.MemberBundle);
    }
}
