using Kv.Client.Recipes;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Kv.Client.Discovery;

/// <summary>Creates a provider for each requested service name.</summary>
internal sealed class KvEndpointProviderFactory(KvClient client, string prefix) : IServiceEndpointProviderFactory
{
    public bool TryCreateProvider(ServiceEndpointQuery query, out IServiceEndpointProvider provider)
    {
        provider = new KvEndpointProvider(new KvGroup(client, prefix + query.ServiceName));
        return true;
    }
}

/// <summary>Watches the instances of one service. While no server answers, the last known instances stay in use.</summary>
internal sealed class KvEndpointProvider(KvGroup instances) : IServiceEndpointProvider
{
    private readonly CancellationTokenSource _disposed = new();
    private TaskCompletionSource _read = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _following = Task.CompletedTask;
    private volatile IReadOnlyList<KvEntry> _known = [];
    private volatile CancellationTokenSource _changed = new();

    /// <summary>Adds the instances, unless the configuration already lists some. It is never called concurrently.</summary>
    /// <exception cref="KvException">The server refuses to list them.</exception>
    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        if (endpoints.Endpoints.Count > 0)
        {
            return;
        }

        if (_following.IsCompleted)
        {
            _read = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _following = FollowAsync();
        }

        await (await Task.WhenAny(_read.Task, _following).WaitAsync(cancellationToken).ConfigureAwait(false)).ConfigureAwait(false);
        endpoints.AddChangeToken(new CancellationChangeToken(_changed.Token));           // before reading the list, so that a change in between is reported
        foreach (var instance in _known)
        {
            if (ServiceEndpoint.TryParse(instance.Value.ToString(), out var endpoint))
            {
                endpoints.Endpoints.Add(endpoint);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _disposed.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task FollowAsync()
    {
        try
        {
            await foreach (var now in instances.WatchAsync(_disposed.Token).ConfigureAwait(false))
            {
                _known = now;
                _read.TrySetResult();
                await NotifyAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            await NotifyAsync().ConfigureAwait(false);             // the next caller starts over, or gets the error
        }
    }

    private Task NotifyAsync() => Interlocked.Exchange(ref _changed, new CancellationTokenSource()).CancelAsync();
}
