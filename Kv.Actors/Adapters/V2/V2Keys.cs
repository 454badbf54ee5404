using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using WatchResponse = Kv.Actors.Watch.WatchResponse;

namespace Kv.Actors.Adapters.V2;

/// <summary>The layout of the v2 key tree in the store.</summary>
/// <remarks>
/// Each node is a key. The last event is a key too, and waiting clients read its history. The v2 index is the store's revision.
/// <code>
///  key          value, as JSON
///  00 v2 !      the last event. Every change compares its revision, which detects concurrent changes of the tree
///  00 v2 /a     a directory
///  00 v2 /a/b   a file, with a lease if it has a time to live
/// </code>
/// When a directory's lease expires, only the directory's key is deleted. Its children then count as deleted because they have no parent.
/// They are removed before the path is used again.
/// </remarks>
internal static class V2Keys
{
    /// <summary>The key of the last event.</summary>
    public static byte[] Event { get; } = Of("!");

    /// <summary>All nodes and the last event.</summary>
    public static KeyRange All { get; } = KeyRange.Prefix(Of(""));

    /// <summary>Returns a node's key.</summary>
    public static byte[] Of(string path) => [0, (byte)'v', (byte)'2', .. Encoding.UTF8.GetBytes(path)];

    /// <summary>Returns the range of a directory's descendants. For the root, pass an empty path.</summary>
    public static KeyRange Below(string path) => KeyRange.Prefix(Of(path + "/"));

    /// <summary>Decodes a node.</summary>
    public static V2Node ReadNode(KeyVersion version) => JsonSerializer.Deserialize(version.ReadValue().Span, V2Json.Default.V2Node)!.At(version.ModRevision);

    /// <summary>Decodes the events in a response of a watch on <see cref="All"/> that includes previous versions.</summary>
    public static IEnumerable<V2Event> ReadEvents(WatchResponse response)
    {
        var changes = Enumerable.Range(0, response.Count).Select(i => response[i])
            .Select(static at => (Change: at.Batch[at.Index], Before: at.Batch.Previous(at.Index)));
        foreach (var revision in changes.GroupBy(static change => change.Change.ModRevision))
        {
            if (revision.FirstOrDefault(static change => change.Change.Key.AsSpan().SequenceEqual(Event)).Change is { } stored)
            {
                yield return JsonSerializer.Deserialize(stored.ReadValue().Span, V2Json.Default.V2Event)!.At(stored.ModRevision);
                continue;
            }

            // A revision without a stored event is the expiry of a lease.
            foreach (var (expired, before) in revision.Where(static change => change.Change.IsTombstone && change.Before is not null))
            {
                var node = ReadNode(before!);
                yield return new V2Event("expire", node.AsDeleted(), node).At(expired.ModRevision);
            }
        }
    }

    public static RequestOp Put(V2Node node, LeaseId lease) => Put(Of(node.Path), JsonSerializer.SerializeToUtf8Bytes(node, V2Json.Default.V2Node), lease);

    public static RequestOp Put(V2Event change) => Put(Event, JsonSerializer.SerializeToUtf8Bytes(change, V2Json.Default.V2Event), LeaseId.None);

    public static RequestOp Delete(string path) => new() { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFrom(Of(path)) } };

    public static RequestOp DeleteBelow(string path)
    {
        var below = Below(path);
        return new() { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFrom(below.Key), RangeEnd = ByteString.CopyFrom(below.End) } };
    }

    private static RequestOp Put(byte[] key, byte[] value, LeaseId lease) =>
        new() { RequestPut = new PutRequest { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(value), Lease = lease.Value } };
}
