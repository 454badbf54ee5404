using System.Collections.Concurrent;
using System.Net;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Containers;

/// <summary>Runs three nodes of the template, each in its own network namespace, through restarts, a pause and kills while customers fill carts.</summary>
/// <param name="program">The application's assembly.</param>
/// <param name="folder">For the store's data and the socket files.</param>
internal sealed class ContainerScenario(string program, string folder) : IAsyncDisposable
{
    private const int Customers = 4;

    private readonly PrivateNetwork _network = new();
    private readonly ConcurrentQueue<string> _storeLog = new();
    private readonly List<ShopNode> _all = [];
    private readonly ShopNode[] _nodes = new ShopNode[3];
    private readonly int[] _orders = new int[Customers];
    private BackgroundProcess? _store;
    private string _storeUrl = "";
    private volatile bool _isClosing;

    /// <summary>Checks that the read model counts every cart exactly once.</summary>
    public async Task RunAsync()
    {
        try
        {
            await StartAsync();
            var shopping = Task.WhenAll(Enumerable.Range(0, Customers).Select(ShopAsync));
            await InjectFaultsAsync();
            _isClosing = true;
            await shopping;

            // Events are handled in order, so the last one shows that the count is final.
            await _nodes[0].UntilAsync(HttpMethod.Put, "/carts/last/jam");
            var sales = await Eventually.ReturnsAsync(
                () => _nodes[1].UntilAsync(HttpMethod.Get, "/sales"), static sales => sales.Contains("jam", StringComparison.Ordinal));
            Assert.Equal($$"""{"jam":1,"tea":{{_orders.Sum()}}}""", sales);
        }
        catch (Exception failure)
        {
            var logs = _all.Select(static node => node.Log).Concat(_storeLog.TakeLast(30));
            throw new InvalidOperationException($"after {_all.Count} starts: {failure.Message}\n\n{string.Join('\n', logs)}", failure);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _isClosing = true;
        foreach (var node in _all)
        {
            await node.DisposeAsync();
        }

        _store?.Dispose();
        await _network.DisposeAsync();
    }

    /// <summary>The first node starts before the store.</summary>
    private async Task StartAsync()
    {
        var storeHost = await _network.AddHostAsync();
        _storeUrl = $"http://{PrivateNetwork.AddressOf(storeHost)}:2379";
        var first = Start(0, await _network.AddHostAsync());
        await first.UntilAsync(HttpMethod.Get, "/alive");
        await first.UntilAsync(HttpMethod.Get, "/ready", HttpStatusCode.ServiceUnavailable);
        await first.UntilAsync(HttpMethod.Get, "/health", HttpStatusCode.ServiceUnavailable);

        string[] flags = [$"--data-dir={folder}/store", $"--listen-client-urls={_storeUrl}", $"--advertise-client-urls={_storeUrl}"];
        _store = _network.Start(storeHost, [KvServer.Host, KvServer.Assembly(), .. flags], _storeLog.Enqueue);
        await first.UntilAsync(HttpMethod.Get, "/ready");
        await JoinAsync(1, await _network.AddHostAsync());
        await JoinAsync(2, await _network.AddHostAsync());
    }

    private async Task InjectFaultsAsync()
    {
        // The first node runs the projection and the shard coordinator. It is paused until another node has taken the projection.
        await OrdersSucceedAsync();
        _nodes[0].Process.Signal(Signals.Stop);
        await Eventually.HoldsAsync(() => _nodes.Skip(1).Any(static node => node.HasRunProjection));
        _nodes[0].Process.Signal(Signals.Continue);
        await OrdersSucceedAsync();

        // A crash, and a restart at the same address.
        await _nodes[1].Process.KillAsync();
        await JoinAsync(1, _nodes[1].Host);
        await OrdersSucceedAsync();

        // A lost machine, and a replacement with a new address.
        await _network.RemoveHostAsync(_nodes[2].Host);
        await _nodes[2].Process.KillAsync();
        await JoinAsync(2, await _network.AddHostAsync());
        await OrdersSucceedAsync();

        // A rolling update, as the manifest does it.
        for (var replica = 0; replica < _nodes.Length; replica++)
        {
            var old = _nodes[replica];
            await JoinAsync(replica, await _network.AddHostAsync());
            old.Process.Signal(Signals.Terminate);
            Assert.Equal(0, await old.Process.Ended.WaitAsync(Eventually.Limit));
            await OrdersSucceedAsync();
        }
    }

    private Task<string> JoinAsync(int replica, int host) => Start(replica, host).UntilAsync(HttpMethod.Get, "/ready");

    /// <summary>The first replica has no setting for its address. The others have the wildcard of the Dockerfile.</summary>
    private ShopNode Start(int replica, int host)
    {
        string[] address = replica == 0 ? [] : ["--NodeAddress", "http://0.0.0.0:4053"];
        var node = new ShopNode(_network, host, $"{folder}/{_all.Count}.sock", ["dotnet", program, "--Store", _storeUrl, .. address]);
        _all.Add(node);
        _nodes[replica] = node;
        return node;
    }

    private Task OrdersSucceedAsync()
    {
        int[] before = [.. _orders];
        return Eventually.HoldsAsync(() => _orders.Zip(before).All(static orders => orders.First >= orders.Second + 5));
    }

    /// <summary>Puts tea into one new cart after the other. An order is repeated through the next node until it is acknowledged.</summary>
    private async Task ShopAsync(int customer)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var attempts = 0;
        while (!_isClosing && await pace.WaitForNextTickAsync())
        {
            var order = $"/carts/{customer}-{_orders[customer]}/tea";
            await Eventually.ReturnsAsync(
                () => _nodes[attempts++ % _nodes.Length].SendAsync(HttpMethod.Put, order), static answer => answer.Status == HttpStatusCode.OK);
            _orders[customer]++;
        }
    }
}
