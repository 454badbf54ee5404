using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>Encodes a DeleteRangeResponse directly from the deleted key versions. Their values are not read until a client consumes the response.</summary>
/// <remarks>
/// <code>
///  DeleteRangeResponse    1 header   2 deleted   3 prev_kvs
/// </code>
/// </remarks>
/// <param name="header">Its fields must be set before <see cref="KeyValueResponseEncoder.Size"/> is called.</param>
/// <param name="deleted">How many keys were deleted.</param>
/// <param name="previous">Their last versions; null when they were not requested.</param>
public sealed class DeleteRangeResponseEncoder(ResponseHeader header, long deleted, RangeResult? previous) : KeyValueResponseEncoder(0x1a, keysOnly: false)
{
    private readonly DeleteRangeResponse _head = new() { Header = header, Deleted = deleted };

    /// <summary>The response's header.</summary>
    public ResponseHeader Header => _head.Header;

    /// <summary>Number of deleted keys.</summary>
    public long Deleted => _head.Deleted;

    /// <inheritdoc/>
    public override ReadOnlySpan<KeyVersion> Kvs => previous is null ? [] : previous.Kvs;

    /// <inheritdoc/>
    public override long CountOwnBytes() => VersionList.MemoryOf(Kvs);

    /// <inheritdoc/>
    protected override int HeadSize => _head.CalculateSize();

    /// <inheritdoc/>
    protected override int WriteHead(Span<byte> target)
    {
        var bytes = _head.CalculateSize();
        _head.WriteTo(target[..bytes]);
        return bytes;
    }
}
