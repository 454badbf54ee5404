using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Client;

namespace Kv.Load.Clients;

/// <summary>A .NET client whose own CPU time is measured.</summary>
internal abstract class MeasuredClient(string name) : IDisposable
{
    /// <summary>The name in the table of results.</summary>
    public string Name => name;

    public abstract Task PutAsync(string key, string value);

    /// <summary>Reads a key's value as text.</summary>
    public abstract Task<string> GetAsync(string key);

    /// <summary>Calls back with each event's key and value, for all keys, until it is cancelled.</summary>
    public abstract Task WatchAsync(Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> seen, CancellationToken stop);

    public abstract void Dispose();
}

/// <summary>The client of this repository.</summary>
internal sealed class OwnClient(string url) : MeasuredClient(Title)
{
    public const string Title = "Kv.Client";

    private readonly KvClient _client = new(url);

    public override Task PutAsync(string key, string value) => _client.PutAsync(key, value);

    public override async Task<string> GetAsync(string key) => (await _client.GetAsync(key))!.Value.ToString();

    public override async Task WatchAsync(Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> seen, CancellationToken stop)
    {
        try
        {
            await foreach (var change in _client.WatchAsync(KvRange.All, cancellationToken: stop))
            {
                seen(change.Key.Span, change.Value.Span);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The run is over.
        }
    }

    public override void Dispose() => _client.Dispose();
}

/// <summary>The dotnet-etcd package.</summary>
internal sealed class DotnetEtcdClient(string url) : MeasuredClient(Title)
{
    public const string Title = "dotnet-etcd";

    private static readonly ByteString _all = ByteString.CopyFrom(0);
    private readonly EtcdClient _client = new(url);

    public override Task PutAsync(string key, string value) => _client.PutAsync(key, value);

    public override Task<string> GetAsync(string key) => _client.GetValAsync(key);

    public override async Task WatchAsync(Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> seen, CancellationToken stop)
    {
        var ended = new TaskCompletionSource();
        await using var registered = stop.Register(ended.SetResult);
        var id = await _client.WatchAsync(
            new WatchRequest { CreateRequest = new WatchCreateRequest { Key = _all, RangeEnd = _all } }, (WatchResponse response) =>
            {
                foreach (var change in response.Events)
                {
                    seen(change.Kv.Key.Span, change.Kv.Value.Span);
                }
            }, cancellationToken: CancellationToken.None);
        await ended.Task;
        _client.CancelWatch(id);
    }

    public override void Dispose() => _client.Dispose();
}
