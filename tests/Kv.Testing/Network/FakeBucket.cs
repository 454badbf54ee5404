using System.Collections.Concurrent;
using System.Xml.Linq;
using Kv.Testing.Processes;

namespace Kv.Testing.Network;

/// <summary>An S3 server in memory, on loopback, with one bucket. It starts in milliseconds, and refuses the requests that a test chooses.</summary>
/// <remarks>It checks checksums, but not signatures. <see cref="S3Server"/> is a real server.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class FakeBucket : IAsyncDisposable
{
    /// <summary>The bucket's name.</summary>
    public const string Name = "backups";

    private const string Standard = "STANDARD", Glacier = "GLACIER";

    private readonly ConcurrentDictionary<string, string> _storageClasses = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<BucketRequestKind, int> _counts = new();
    private readonly LoopbackHttpServer _server;

    private FakeBucket() => _server = new LoopbackHttpServer(Answer);

    /// <summary>The endpoint.</summary>
    public string Url => _server.Url;

    /// <summary>The environment for a process that uses this server and nothing else.</summary>
    public IReadOnlyDictionary<string, string> Variables => new Dictionary<string, string>(AwsEnvironment.For(Url))
    {
        ["AWS_ACCESS_KEY_ID"] = "fakeaccesskey",
        ["AWS_SECRET_ACCESS_KEY"] = "fakesecretkey",
    };

    /// <summary>A command prefix that sets <see cref="Variables"/>, for <see cref="KvServer.StartUnderAsync"/>.</summary>
    public string[] Launcher => ["env", .. Variables.Select(static variable => $"{variable.Key}={variable.Value}")];

    /// <summary>The objects by key. A test may change them.</summary>
    public ConcurrentDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    /// <summary>Sees every request first, on any thread, and returns the error to answer with, or null to let it pass.</summary>
    public Func<BucketRequest, BucketError?> Refuse { get; set; } = static _ => null;

    /// <summary>The most entries in one page of a listing.</summary>
    public int PageSize { get; set; } = 1000;

    /// <summary>Starts a server with an empty bucket.</summary>
    public static Task<FakeBucket> StartAsync()
    {
        AwsEnvironment.IsolateThisProcess();
        return Task.FromResult(new FakeBucket());
    }

    /// <summary>Lists the object as GLACIER, and refuses to read it, until it is written again.</summary>
    public void Archive(string key) => SetStorageClass(key, Glacier);

    /// <summary>Lists the object with a storage class until it is written again. Only GLACIER makes it unreadable.</summary>
    public void SetStorageClass(string key, string storageClass) => _storageClasses[key] = storageClass;

    /// <summary>The number of requests so far, including refused ones.</summary>
    public int Count(BucketRequestKind kind) => _counts.GetValueOrDefault(kind);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private HttpAnswer Answer(HttpCall call)
    {
        if (BucketProtocol.Parse(call) is not { } request)
        {
            return BucketProtocol.Error(new BucketError(501, "NotImplemented"));
        }

        _counts.AddOrUpdate(request.Kind, 1, static (_, count) => count + 1);
        if (Refuse(request) is { } error)
        {
            return BucketProtocol.Error(error);
        }

        return request.Kind switch
        {
            _ when request.Bucket != Name => BucketProtocol.Error(new BucketError(404, "NoSuchBucket")),
            _ when !BucketProtocol.HasRightChecksums(call) => BucketProtocol.Error(new BucketError(400, "BadDigest")),
            BucketRequestKind.Put => Put(request.Key, call.Body),
            BucketRequestKind.Get => Get(request.Key),
            BucketRequestKind.List => List(request.Key, call),
            BucketRequestKind.Delete => Delete([request.Key], new HttpAnswer(204, [])),
            _ => Delete(BucketProtocol.KeysToDelete(call), BucketProtocol.Document(new XElement("DeleteResult", ""))),
        };
    }

    private HttpAnswer Put(string key, byte[] content)
    {
        Objects[key] = content;
        _storageClasses.TryRemove(key, out _);
        return new HttpAnswer(200, [], "ETag: \"fake\"");
    }

    private HttpAnswer Get(string key)
    {
        if (!Objects.TryGetValue(key, out var content))
        {
            return BucketProtocol.Error(new BucketError(404, "NoSuchKey"));
        }

        return _storageClasses.GetValueOrDefault(key) == Glacier
            ? BucketProtocol.Error(new BucketError(403, "InvalidObjectState") { Message = "The operation is not valid for the object's storage class" })
            : new HttpAnswer(200, content);
    }

    private HttpAnswer Delete(IEnumerable<string> keys, HttpAnswer answer)
    {
        foreach (var key in keys)
        {
            Objects.TryRemove(key, out _);
            _storageClasses.TryRemove(key, out _);
        }

        return answer;
    }

    /// <summary>The continuation token is the last key that the page covers.</summary>
    private HttpAnswer List(string prefix, HttpCall call)
    {
        var query = BucketProtocol.QueryOf(call);
        var after = query["continuation-token"] ?? query["start-after"] ?? "";
        var entries = Objects
            .Where(stored => stored.Key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(stored.Key, after) > 0)
            .OrderBy(static stored => stored.Key, StringComparer.Ordinal)
            .GroupBy(stored => FolderOf(stored.Key) ?? stored.Key)
            .ToList();
        var page = entries.Take(PageSize).ToList();
        var isTruncated = page.Count < entries.Count;
        return BucketProtocol.Document(new XElement(
            "ListBucketResult",
            new XElement("IsTruncated", isTruncated),
            isTruncated ? new XElement("NextContinuationToken", page[^1].Last().Key) : null,
            page.Select(entry => Describe(entry.First().Key, entry.First().Value.Length))));

        string? FolderOf(string key)
        {
            var end = query["delimiter"] is [var delimiter] ? key.IndexOf(delimiter, prefix.Length) : -1;
            return end < 0 ? null : key[..(end + 1)];
        }

        XElement Describe(string key, int bytes) => FolderOf(key) is { } folder
            ? new XElement("CommonPrefixes", new XElement("Prefix", folder))
            : new XElement(
                "Contents",
                new XElement("Key", key),
                new XElement("Size", bytes),
                new XElement("StorageClass", _storageClasses.GetValueOrDefault(key, Standard)));
    }
}
