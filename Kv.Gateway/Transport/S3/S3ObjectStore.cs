using Amazon.S3;
using Amazon.S3.Model;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Gateway.S3;

/// <summary>Stores objects below a prefix of an S3 bucket. The AWS SDK is loaded and configured by the first call.</summary>
/// <remarks>
/// A call times out unless it transfers <see cref="PieceBytes"/> of an object, or completes a request, every <see cref="Timeout"/>. A hung or trickling server
/// therefore fails a call, while a large object may take any time on a slow link.
/// </remarks>
internal sealed class S3ObjectStore : IObjectStore
{
    /// <summary>The amount of an object that counts as progress.</summary>
    public const int PieceBytes = 64 << 10;

    /// <summary>The longest time without progress.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private const string MayPut = "s3:PutObject", MayGet = "s3:GetObject", MayList = "s3:ListBucket", MayDelete = "s3:DeleteObject";

    private readonly S3Location _location;
    private readonly S3Account? _account;
    private readonly ObjectCalls _calls;
    private readonly S3Uploader _uploader;
    private readonly S3Deleter _deleter;
    private readonly Lock _gate = new();
    private S3Client? _client;
    private bool _isDisposed;

    /// <summary>Opens the store without contacting it.</summary>
    /// <param name="account">Replaces the endpoint and credentials of the environment, which tests in one process cannot vary.</param>
    public S3ObjectStore(S3Location location, BackgroundExecutor executor, TimeProvider clock, S3Account? account = null)
    {
        _location = location;
        _account = account;
        Location = location.ToString();
        _calls = new ObjectCalls(executor, clock, Timeout);
        _uploader = new S3Uploader(location.Bucket);
        _deleter = new S3Deleter(location.Bucket);
    }

    /// <inheritdoc/>
    public string Location { get; }

    /// <inheritdoc/>
    public Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancel) =>
        RunAsync($"write {Location}/{name}", MayPut, call => _uploader.PutAsync(Connect(), KeyOf(name), content, call), cancel);

    /// <inheritdoc/>
    public Task<byte[]?> GetAsync(string name, CancellationToken cancel) =>
        RunAsync($"read {Location}/{name}", MayGet, call => GetAsync(KeyOf(name), call), cancel);

    /// <inheritdoc/>
    public Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel) =>
        RunAsync($"list {Location}/{folder}", MayList, call => ListAsync(ObjectNames.CheckedFolder(folder), after, call), cancel);

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListFoldersAsync(CancellationToken cancel) => RunAsync($"list {Location}", MayList, ListFoldersAsync, cancel);

    /// <inheritdoc/>
    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancel) =>
        RunAsync($"delete from {Location}", MayDelete, call => _deleter.DeleteAsync(Connect(), [.. names.Select(KeyOf)], call), cancel);

    /// <summary>Closes the connections. Running calls fail.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _client?.Dispose();
        }
    }

    /// <summary>GLACIER_IR and Google's ARCHIVE can be read. The archive tiers of INTELLIGENT_TIERING cannot, but no listing shows them.</summary>
    private static bool IsArchive(S3StorageClass? storageClass) =>
        storageClass?.Value?.ToUpperInvariant() is "GLACIER" or "DEEP_ARCHIVE" or "COLDARCHIVE" or "DEEPCOLDARCHIVE";

    private Task<T> RunAsync<T>(string action, string permission, Func<ObjectCall, Task<T>> work, CancellationToken cancel) =>
        _calls.RunAsync(action, work, failure => S3Errors.Describe(failure, new S3Target(_client?.Endpoint, _location.Bucket, permission)), cancel);

    private string KeyOf(string name) => _location.Prefix + ObjectNames.Checked(name);

    /// <summary>Removes the prefix from a listed key; returns an empty name, which is invalid, for a key outside the prefix.</summary>
    private string NameOf(string? key) => key?.StartsWith(_location.Prefix, StringComparison.Ordinal) == true ? key[_location.Prefix.Length..] : "";

    /// <summary>Returns the client, with current credentials. May block. A failure is not remembered, so the next call tries again.</summary>
    private S3Client Connect()
    {
        if (Volatile.Read(ref _client) is not { } client)
        {
            var created = S3Client.Create(_account);           // outside the lock, because it may block
            lock (_gate)
            {
                if (_isDisposed || _client is not null)
                {
                    created.Dispose();
                }

                client = _client ??= created;
            }
        }

        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed), this);
        client.LoadCredentials();
        return client;
    }

    private async Task<byte[]?> GetAsync(string key, ObjectCall call)
    {
        try
        {
            using var response = await Connect().GetObjectAsync(_location.Bucket, key, call.Abandoned).ConfigureAwait(false);
            var content = ObjectCall.Allocate(response.ContentLength);
            for (var at = 0; at < content.Length; at += PieceBytes)
            {
                call.Continue();
                var piece = content.AsMemory(at, Math.Min(PieceBytes, content.Length - at));
                await response.ResponseStream.ReadExactlyAsync(piece, call.Abandoned).ConfigureAwait(false);
            }

            return content;
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
        {
            return null;
        }
    }

    private async Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, ObjectCall call)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = _location.Bucket,
            Prefix = _location.Prefix + folder,
            StartAfter = string.CompareOrdinal(after, folder) > 0 ? _location.Prefix + after : null,
        };
        var found = new List<ObjectEntry>();

        // Some servers list folder by folder, or ignore the prefix if the start is outside it.
        await ReadPagesAsync(request, page => found.AddRange((page.S3Objects ?? [])
            .Where(listed => listed.Key?.StartsWith(request.Prefix, StringComparison.Ordinal) == true)
            .Select(listed => new ObjectEntry(NameOf(listed.Key), listed.Size ?? 0) { IsArchived = IsArchive(listed.StorageClass) })
            .Where(entry => ObjectNames.IsValid(entry.Name) && string.CompareOrdinal(entry.Name, after) > 0)), call).ConfigureAwait(false);
        found.Sort(static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        return found;
    }

    private async Task<IReadOnlyList<string>> ListFoldersAsync(ObjectCall call)
    {
        var request = new ListObjectsV2Request { BucketName = _location.Bucket, Prefix = _location.Prefix, Delimiter = "/" };
        var found = new SortedSet<string>(StringComparer.Ordinal);
        await ReadPagesAsync(request, page => found.UnionWith((page.CommonPrefixes ?? [])
            .Select(prefix => NameOf(prefix).TrimEnd('/'))
            .Where(static name => ObjectNames.IsValid(name))), call).ConfigureAwait(false);
        return [.. found];
    }

    private async Task ReadPagesAsync(ListObjectsV2Request request, Action<ListObjectsV2Response> read, ObjectCall call)
    {
        var client = Connect();
        while (true)
        {
            var page = await client.ListObjectsV2Async(request, call.Abandoned).ConfigureAwait(false);
            call.Continue();
            read(page);
            if (!(page.IsTruncated ?? throw new IOException("the response is not a listing, so this is not an S3 server")))
            {
                return;
            }

            request.ContinuationToken = !string.IsNullOrEmpty(page.NextContinuationToken) && page.NextContinuationToken != request.ContinuationToken
                ? page.NextContinuationToken
                : throw new IOException("the listing is incomplete and has no new continuation token; the server must support ListObjectsV2");
        }
    }
}
