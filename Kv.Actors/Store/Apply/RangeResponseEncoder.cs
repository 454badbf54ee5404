using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Apply;

/// <summary>A RangeResponse, written from the store's versions.</summary>
/// <remarks>
/// <code>
///  RangeResponse    1 header { 1 cluster_id  2 member_id  3 revision  4 raft_term }   2 kvs   3 more   4 count
/// </code>
/// </remarks>
/// <param name="result">The result of the range.</param>
/// <param name="keysOnly">Leave values out.</param>
public sealed class RangeResponseEncoder(RangeResult result, bool keysOnly) : KeyValueResponseEncoder(0x12, keysOnly)
{
    /// <inheritdoc/>
    public override ReadOnlySpan<KeyVersion> Kvs => result.Kvs;

    /// <summary>The header's cluster id; header fields must be set before <see cref="KeyValueResponseEncoder.Size"/> is called.</summary>
    public ulong ClusterId { get; set; }

    /// <summary>The header's member id.</summary>
    public ulong MemberId { get; set; }

    /// <summary>The header's Raft term.</summary>
    public ulong RaftTerm { get; set; }

    /// <inheritdoc/>
    public override long CountOwnBytes() => VersionList.CopiesIn(Kvs);

    /// <inheritdoc/>
    protected override int HeadSize => KvWire.FieldSize(HeaderSize());

    /// <inheritdoc/>
    protected override int TailSize => (result.More ? 2 : 0) + KvWire.Int64Size(result.Count);

    /// <inheritdoc/>
    protected override int WriteHead(Span<byte> target)
    {
        target[0] = 0x0a;
        var at = KvWire.WriteVarint(target, 1, (ulong)HeaderSize());
        at = KvWire.WriteInt64(target, at, 0x08, (long)ClusterId);
        at = KvWire.WriteInt64(target, at, 0x10, (long)MemberId);
        at = KvWire.WriteInt64(target, at, 0x18, result.Revision);
        return KvWire.WriteInt64(target, at, 0x20, (long)RaftTerm);
    }

    /// <inheritdoc/>
    protected override int WriteTail(Span<byte> target)
    {
        var at = KvWire.WriteInt64(target, 0, 0x18, result.More ? 1 : 0);
        return KvWire.WriteInt64(target, at, 0x20, result.Count);
    }

    private int HeaderSize() =>
        KvWire.Int64Size((long)ClusterId) + KvWire.Int64Size((long)MemberId) + KvWire.Int64Size(result.Revision) + KvWire.Int64Size((long)RaftTerm);
}
