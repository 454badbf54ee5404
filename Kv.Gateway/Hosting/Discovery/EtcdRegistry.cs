using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Config;
using Kv.Gateway.EtcdClient;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Hosting.Discovery;

/// <summary>A registry in the keys of another etcd cluster (<c>--discovery-endpoints</c>), in etcd 3.6's layout.</summary>
/// <remarks><code>
///  /_etcd/registry/TOKEN/_config/size   →  number of members, written by the operator before the first start
///  /_etcd/registry/TOKEN/members/ID     →  NAME=URL,NAME=URL
/// </code></remarks>
internal sealed class EtcdRegistry(DiscoveryOptions options, TimeProvider clock) : IDiscoveryRegistry
{
    private readonly string _folder = $"/_etcd/registry/{options.Token.Trim('/')}/";
    private EtcdConnection? _connection;
    private int _attempts;

    private string Members => _folder + "members/";

    /// <inheritdoc/>
    public async Task<string?> ReadSizeAsync() =>
        (await CallAsync((kv, call) => kv.RangeAsync(new RangeRequest { Key = Key(_folder + "_config/size") }, call).ResponseAsync).ConfigureAwait(false)).Kvs
            is [var size] ? size.Value.ToStringUtf8() : null;

    /// <inheritdoc/>
    public async Task<(IReadOnlyList<RegisteredMember> Members, long Revision)> ReadMembersAsync()
    {
        var found = await CallAsync((kv, call) =>
            kv.RangeAsync(new RangeRequest { Key = Key(Members), RangeEnd = AfterMembers() }, call).ResponseAsync).ConfigureAwait(false);
        return ([.. found.Kvs
            .Select(entry => new RegisteredMember(entry.Key.ToStringUtf8()[Members.Length..], entry.Value.ToStringUtf8().Trim(), entry.CreateRevision))
            .Where(static member => member.Urls.Contains('=', StringComparison.Ordinal))], found.Header.Revision);
    }

    /// <inheritdoc/>
    public Task RegisterAsync(string id, string urls) =>
        CallAsync((kv, call) => kv.PutAsync(new PutRequest { Key = Key(Members + id), Value = ByteString.CopyFromUtf8(urls) }, call).ResponseAsync);

    /// <inheritdoc/>
    public Task WaitAsync(long revision) => TryAsync(async connection =>
    {
        using var watch = new Api.Watch.WatchClient(connection.Channel).Watch(connection.Stream());
        var create = new WatchCreateRequest { Key = Key(Members), RangeEnd = AfterMembers(), StartRevision = revision + 1 };
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = create }).ConfigureAwait(false);
        while (await watch.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false))
        {
            if (watch.ResponseStream.Current is { Events.Count: > 0 } or { Canceled: true })
            {
                break;                                         // cancelled by a compaction, so something has changed
            }
        }

        return true;
    });

    /// <inheritdoc/>
    public void Dispose() => _connection?.Dispose();

    private static ByteString Key(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>The first key after the members' prefix: it ends in a slash, and 0 is the next character.</summary>
    private ByteString AfterMembers() => Key(Members[..^1] + '0');

    private Task<T> CallAsync<T>(Func<Api.KV.KVClient, CallOptions, Task<T>> call) =>
        TryAsync(connection => call(new Api.KV.KVClient(connection.Channel), connection.Call()));

    /// <summary>Makes a call on the current connection or, if there is none, on one to the next endpoint.</summary>
    private async Task<T> TryAsync<T>(Func<EtcdConnection, Task<T>> call)
    {
        var endpoint = options.Endpoints[_attempts % options.Endpoints.Count];
        try
        {
            _connection ??= await EtcdConnection.OpenAsync(options.Client, endpoint, clock).ConfigureAwait(false);
            return await call(_connection).ConfigureAwait(false);
        }
        catch (RpcException failure)
        {
            _connection?.Dispose();
            (_connection, _attempts) = (null, _attempts + 1);
            var message = $"discovery: {endpoint}: {failure.Status.Detail}";
            throw failure.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded
                or StatusCode.Internal or StatusCode.Unknown or StatusCode.Cancelled
                ? new DiscoveryUnavailableException(message, failure)
                : new IOException(message, failure);
        }
    }
}
