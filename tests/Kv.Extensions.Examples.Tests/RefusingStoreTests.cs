using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Kv.Client;
using Kv.Client.Administration;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests <c>WithKvCluster</c> against a store that refuses the nodes' requests.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class RefusingStoreTests
{
    private static readonly KvRange _nodes = KvRange.Prefix("akka/nodes/");

    [Fact]
    public async Task Under_the_NOSPACE_alarm_a_suspended_node_names_the_alarm_and_is_not_evicted()
    {
        await using var server = await KvServer.StartAsync("--quota-backend-bytes=300000");
        await using var kv = new KvClient(server.Url);
        await using var first = await Node.StartAsync(server.Url);
        await using var second = await Node.StartAsync(server.Url);
        await first.UntilHealthyAsync();
        await second.UntilHealthyAsync();
        Node[] nodes = [first, second];

        await Assert.ThrowsAsync<KvNoSpaceException>(() => kv.PutAsync("large", new byte[400_000]));
        await kv.DeleteAsync((await kv.ListAsync(_nodes)).Last(static entry => entry.Key.ToString().EndsWith("/lease", StringComparison.Ordinal)).Key);
        await UntilLoggedAsync("cannot resume its actors in the Akka cluster.*database space exceeded", nodes);
        await UntilLoggedAsync("cannot evict silent nodes.*database space exceeded", nodes);
        var suspended = Assert.Single(await Task.WhenAll(first.CheckAsync(), second.CheckAsync()), static health => health.Status != HealthStatus.Healthy);
        Assert.Matches("suspended.*database space exceeded", suspended.Description);

        await kv.Maintenance.DisarmAlarmsAsync();
        await first.UntilHealthyAsync();
        await second.UntilHealthyAsync();
        Assert.Equal(4, (await kv.ListAsync(_nodes)).Count);
    }

    [Fact]
    public async Task A_node_names_each_missing_permission_and_joins_when_it_is_granted()
    {
        await using var server = await KvServer.StartAsync("--bcrypt-cost=4");
        await using var root = new KvClient(new KvClientOptions { Endpoints = [server.Url], User = "root", Password = "secret" });
        foreach (var name in (string[])["root", "node"])
        {
            await root.Auth.AddRoleAsync(name);
            await root.Auth.AddUserAsync(name, "secret");
            await root.Auth.GrantRoleAsync(name, name);
        }

        await root.Auth.EnableAsync();
        await using var node = await Node.StartAsync(server.Url, "node");
        foreach (var (missing, granted) in ((string, KvAccess)[])[("read", KvAccess.Read), ("write", KvAccess.ReadWrite)])
        {
            await UntilLoggedAsync($"cannot join.*lacks permission to: .*{missing}", node);
            Assert.Matches($"not joined.*lacks permission to: .*{missing}", (await node.CheckAsync()).Description);
            await root.Auth.GrantPermissionAsync("node", _nodes, granted);
        }

        await node.UntilHealthyAsync();
    }

    private static Task UntilLoggedAsync(string pattern, params Node[] nodes) => Eventually.HoldsAsync(() =>
        Task.FromResult(nodes.SelectMany(static node => node.Lines).Any(line => Regex.IsMatch(line, pattern))));

    /// <summary>An application, and its log.</summary>
    private sealed class Node : ILoggerProvider, ILogger, IAsyncDisposable
    {
        private IHost _host = null!;

        public ConcurrentQueue<string> Lines { get; } = new();

        public static async Task<Node> StartAsync(string url, string? user = null)
        {
            var (node, builder) = (new Node(), Host.CreateApplicationBuilder());
            builder.Logging.ClearProviders().AddProvider(node);
            builder.Services.AddHealthChecks();
            builder.Services.AddKvClient(options => (options.Endpoints, options.User, options.Password) = ([url], user, user is null ? null : "secret"));
            builder.Services.AddAkka("shop", static akka => akka
                .ConfigureLoggers(static loggers => loggers.ClearLoggers().AddLoggerFactory()).WithClustering().WithKvCluster());
            node._host = builder.Build();
            await node._host.StartAsync();
            return node;
        }

        public async Task<HealthReportEntry> CheckAsync() =>
            (await _host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["kv-cluster"];

        public Task UntilHealthyAsync() => Eventually.HoldsAsync(async () => (await CheckAsync()).Status == HealthStatus.Healthy);

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));

        public void Dispose() => Lines.Clear();

        public async ValueTask DisposeAsync()
        {
            await _host.StopAsync();
            _host.Dispose();
        }
    }
}
