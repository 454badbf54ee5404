using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using WatchResponse = Kv.Actors.Watch.WatchResponse;

namespace Kv.Gateway.V2;

/// <summary>The v2 key tree as one state of the store has it, and the transactions that change it.</summary>
/// <remarks>
/// Each node is a key, and so is the last event: its history is what clients wait for. The v2 index is the store's revision.
/// <code>
///  key          value, as JSON
///  00 v2 !      the last event. Each change compares its revision, so that none is made to a tree that has changed
///  00 v2 /a     directory
///  00 v2 /a/b   file, with a lease if it has a time to live
/// </code>
/// When a directory's lease ends, its key alone goes. What was in it has no parent then, counts as gone, and is removed before anything takes the place.
/// </remarks>
/// <param name="kv">The state.</param>
internal sealed class V2Tree(MvccRoot kv)
{
    private static readonly byte[] _eventKey = Key("!");
    private static readonly V2Node _root = new("/", null) { IsDirectory = true };

    /// <summary>All keys of the tree, and the event's.</summary>
    public static KeyRange Keys { get; } = KeyRange.Prefix(Key(""));

    /// <summary>The events in a response to a watch of <see cref="Keys"/> with the versions before.</summary>
    public static IEnumerable<V2Event> EventsIn(WatchResponse response) =>
        EventsIn(Enumerable.Range(0, response.Count).Select(i => response[i]).Select(static one => (one.Batch[one.Index], one.Batch.Previous(one.Index))));

    /// <summary>The events in changes of the store, which come in order.</summary>
    /// <param name="changes">Changes of <see cref="Keys"/>, each with the version before it.</param>
    public static IEnumerable<V2Event> EventsIn(IEnumerable<(KeyVersion Change, KeyVersion? Before)> changes)
    {
        foreach (var revision in changes.GroupBy(static change => change.Change.ModRevision))
        {
            if (revision.FirstOrDefault(static change => IsEvent(change.Change)).Change is { } told)
            {
                yield return JsonSerializer.Deserialize(told.ReadValue().Span, V2Json.Default.V2Event)!.At(told.ModRevision);
                continue;
            }

            foreach (var (expired, before) in revision.Where(static change => change.Change.IsTombstone && change.Before is not null))
            {
                var node = Read(before!);
                yield return new V2Event("expire", Deleted(node), node).At(expired.ModRevision);
            }
        }
    }

    /// <summary>Whether a part of a path below another has an underscore in front: lists leave it out.</summary>
    public static bool IsHidden(string path, string below) => path.IndexOf("/_", below.Length - 1, StringComparison.Ordinal) >= 0;

    /// <summary>Reads a node, and the content of a directory.</summary>
    /// <exception cref="V2Refusal">There is none.</exception>
    public V2Node Get(string path, bool isRecursive)
    {
        var (found, missing) = Walk(path);
        if (found is not { IsDirectory: true } directory)
        {
            return found ?? throw Refusal(V2Refusal.KeyNotFound, missing[0]);
        }

        var below = path == "/" ? "/" : path + "/";
        var parents = new Dictionary<string, V2Node> { [path] = directory with { Nodes = [] } };
        foreach (var version in kv.Range(new RangeQuery(KeyRange.Prefix(Key(below)))).Value!.Kvs)
        {
            var node = Read(version);                          // a directory's key comes before all in it
            if (!IsHidden(node.Path, below) && parents.TryGetValue(ParentOf(node.Path), out var parent))
            {
                parent.Nodes.Add(node);
                if (isRecursive && node.IsDirectory)
                {
                    parents.Add(node.Path, node);
                }
            }
        }

        return parents[path];
    }

    /// <summary>Creates a transaction that removes the remains of an expired directory where a request creates something; null if there are none.</summary>
    public TxnRequest? Sweep(V2Request request)
    {
        var missing = Walk(request.Path).Missing;
        if (missing.Count == 0 || kv.Count(KeyRange.Prefix(Key(missing[0] + "/"))) == 0)
        {
            return null;
        }

        return Txn(new V2Event("delete", new V2Node(missing[0], null)) { IsSilent = true }, [DeleteBelow(missing[0])]);
    }

    /// <summary>Computes the change that a request asks for.</summary>
    /// <param name="request">PUT, POST or DELETE.</param>
    /// <param name="now">The time.</param>
    /// <param name="lease">What a node with a time to live is bound to; 0 for none.</param>
    /// <returns>The event, and the transaction that makes it unless the tree has changed.</returns>
    /// <exception cref="V2Refusal">It may not be.</exception>
    public (V2Event Event, TxnRequest Txn) Change(V2Request request, DateTimeOffset now, long lease)
    {
        var isPost = request.Method == HttpMethods.Post;
        var path = !isPost ? request.Path : string.Create(CultureInfo.InvariantCulture, $"{request.Path.TrimEnd('/')}/{kv.CurrentRevision + 1:d20}");
        if (path == "/")
        {
            throw Refusal(V2Refusal.RootReadOnly, path);
        }

        var (found, missing) = Walk(path);
        if (request.Method == HttpMethods.Delete)
        {
            var gone = Existing();
            var isCompared = Compare(gone);
            if (!isCompared && gone.IsDirectory && !request.IsRecursive)
            {
                Check(request.IsDirectory, V2Refusal.NotFile);
                Check(kv.Count(KeyRange.Prefix(Key(path + "/"))) == 0, V2Refusal.NotEmpty);
            }

            var deleted = new V2Event(isCompared ? "compareAndDelete" : "delete", Deleted(gone), gone);
            return (deleted, Txn(deleted, [DeleteBelow(path), Delete(path)], path));
        }

        string action;
        var created = 0L;
        if (isPost || request.MustExist == false)
        {
            Check(found is null, V2Refusal.KeyExists);
            action = "create";
        }
        else if (request.IsCompare || request.MustExist == true)
        {
            var kept = Existing();
            action = Compare(kept) ? "compareAndSwap" : "update";
            Check(!kept.IsDirectory || request.Value.Length == 0, V2Refusal.NotFile);
            created = kept.Created;
        }
        else
        {
            Check(found is not { IsDirectory: true }, V2Refusal.NotFile);
            action = "set";
        }

        var isDirectory = action == "update" ? found!.IsDirectory : request.IsDirectory;
        var value = request.IsRefresh ? found?.Value ?? "" : request.Value;
        var node = new V2Node(path, isDirectory ? null : value, created, Expires: request.TtlSeconds is { } seconds ? now.AddSeconds(seconds) : null) { IsDirectory = isDirectory };
        var change = new V2Event(action, node, found) { IsSilent = request.IsRefresh };
        var parents = missing.SkipLast(1).Select(static parent => Put(new V2Node(parent, null) { IsDirectory = true }, lease: 0));
        return (change, Txn(change, [.. parents, Put(node, lease)], found is null ? null : path));

        V2Node Existing() => found ?? throw Refusal(V2Refusal.KeyNotFound, missing[0]);

        void Check(bool isSo, int code)
        {
            if (!isSo)
            {
                throw Refusal(code, path);
            }
        }

        bool Compare(V2Node node)
        {
            Check(!request.IsCompare || !node.IsDirectory, V2Refusal.NotFile);
            var different = new List<string>();
            if (request.PreviousValue is { } value && value != node.Value)
            {
                different.Add($"[{value} != {node.Value}]");
            }

            if (request.PreviousIndex > 0 && request.PreviousIndex != node.Modified)
            {
                different.Add(string.Create(CultureInfo.InvariantCulture, $"[{request.PreviousIndex} != {node.Modified}]"));
            }

            return different.Count == 0 ? request.IsCompare : throw Refusal(V2Refusal.CompareFailed, string.Join(' ', different));
        }
    }

    private static byte[] Key(string path) => [0, (byte)'v', (byte)'2', .. Encoding.UTF8.GetBytes(path)];

    private static bool IsEvent(KeyVersion version) => version.Key.AsSpan().SequenceEqual(_eventKey);

    private static V2Node Read(KeyVersion version) => JsonSerializer.Deserialize(version.ReadValue().Span, V2Json.Default.V2Node)!.At(version.ModRevision);

    private static V2Node Deleted(V2Node node) => new(node.Path, null, node.Created) { IsDirectory = node.IsDirectory };

    private static string ParentOf(string path) => path.LastIndexOf('/') is > 0 and var slash ? path[..slash] : "/";

    private static RequestOp Put(V2Node node, long lease) => Put(Key(node.Path), node, V2Json.Default.V2Node, lease);

    private static RequestOp Put<T>(byte[] key, T value, JsonTypeInfo<T> type, long lease) =>
        new() { RequestPut = new PutRequest { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(JsonSerializer.SerializeToUtf8Bytes(value, type)), Lease = lease } };

    private static RequestOp Delete(string path) => new() { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFrom(Key(path)) } };

    private static RequestOp DeleteBelow(string path)
    {
        var below = KeyRange.Prefix(Key(path + "/"));
        return new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFrom(below.Key), RangeEnd = ByteString.CopyFrom(below.End) } };
    }

    /// <summary>Operations that are done if no event came since, and a node that has to be there has not expired.</summary>
    private TxnRequest Txn(V2Event change, RequestOp[] operations, string? existing = null)
    {
        var txn = new TxnRequest { Success = { operations, Put(_eventKey, change, V2Json.Default.V2Event, lease: 0) } };
        txn.Compare.Add(new Compare
        {
            Key = ByteString.CopyFrom(_eventKey),
            Target = Compare.Types.CompareTarget.Mod,
            ModRevision = kv.Get(_eventKey)?.ModRevision ?? 0,
        });
        if (existing is not null)
        {
            txn.Compare.Add(new Compare
            {
                Key = ByteString.CopyFrom(Key(existing)),
                Target = Compare.Types.CompareTarget.Version,
                Result = Compare.Types.CompareResult.Greater,
            });
        }

        return txn;
    }

    /// <summary>Goes down to a path: the node there, or the paths that are missing on the way, the node's own last.</summary>
    private (V2Node? Found, List<string> Missing) Walk(string path)
    {
        var (node, missing) = (_root, new List<string>());
        for (var end = path == "/" ? 0 : path.IndexOf('/', 1); ; end = path.IndexOf('/', end + 1))
        {
            if (end == 0)
            {
                return (node, missing);
            }

            var next = end < 0 ? path : path[..end];
            if (missing.Count > 0)
            {
                missing.Add(next);
            }
            else if (!node.IsDirectory)
            {
                throw Refusal(V2Refusal.NotDirectory, node.Path);
            }
            else if (kv.Get(Key(next)) is { } version)
            {
                node = Read(version);
            }
            else
            {
                missing.Add(next);
            }

            if (end < 0)
            {
                return (missing.Count == 0 ? node : null, missing);
            }
        }
    }

    private V2Refusal Refusal(int code, string cause) => new(code, cause, kv.CurrentRevision);
}
