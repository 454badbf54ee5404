using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>A RangeStreamResponse, written from the store's versions.</summary>
/// <remarks>
/// <code>
///  RangeStreamResponse    1 range_response { 2 kvs   1 header   3 more   4 count }
/// </code>
/// </remarks>
/// <param name="summary">The fields beside the keys, which only the last chunk has; null for the others.</param>
internal sealed class RangeChunkEncoder(RangeResult chunk, bool keysOnly, RangeResponse? summary) : KeyValueResponseEncoder(0x12, keysOnly)
{
    /// <summary>Stands for the stream's state of the store, which writes make a copy. With it, a stalled stream is large enough to be evicted.</summary>
    private const int StateBytes = 64 * 1024;

    private readonly bool _keysOnly = keysOnly;
    private readonly byte[] _summary = summary?.ToByteArray() ?? [];
    private readonly long _keyBytes = VersionList.SizeOf(chunk.Kvs, keysOnly);

    /// <inheritdoc/>
    public override ReadOnlySpan<KeyVersion> Kvs => chunk.Kvs;

    /// <inheritdoc/>
    protected override int HeadSize => 1 + CodedOutputStream.ComputeUInt64Size(BodyBytes);

    /// <inheritdoc/>
    protected override int TailSize => _summary.Length;

    private ulong BodyBytes => (ulong)(_summary.Length + _keyBytes);

    /// <inheritdoc/>
    public override long CountOwnBytes() => VersionList.CopiesIn(Kvs) + (summary is null ? StateBytes : 0);

    /// <summary>Builds the message with all its values.</summary>
    public RangeStreamResponse ToMessage()
    {
        var response = summary?.Clone() ?? new RangeResponse();
        response.Kvs.AddRange(KvMapper.ToResponse(chunk, _keysOnly).Kvs);
        return new RangeStreamResponse { RangeResponse = response };
    }

    /// <inheritdoc/>
    protected override int WriteHead(Span<byte> target)
    {
        target[0] = 0x0a;
        return KvWire.WriteVarint(target, 1, BodyBytes);
    }

    /// <inheritdoc/>
    protected override int WriteTail(Span<byte> target)
    {
        _summary.CopyTo(target);
        return _summary.Length;
    }
}
