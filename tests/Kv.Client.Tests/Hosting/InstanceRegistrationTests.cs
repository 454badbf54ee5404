using Kv.Client.Recipes;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Kv.Client.Tests.Hosting;

[SystemTier(Suite.Dotnet)]
public sealed class InstanceRegistrationTests(SharedServers servers)
{
    /// <summary>During a rolling update, callers must not find instances whose port is not yet open or already closed.</summary>
    [Theory, EachServer]
    public async Task An_instance_is_listed_only_while_its_server_accepts_calls(ServerKind kind)
    {
        var url = await servers.UrlAsync(kind);
        await using var kv = await servers.ConnectAsync(kind);
        var orders = new KvGroup(kv, "lifetime/orders");
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddKeyedKvClient("east", options => options.Endpoints = [url]).AddKvRegistration("orders", options =>
        {
            (options.Prefix, options.ClientName, options.DrainTime) = ("lifetime/", "east", TimeSpan.FromMilliseconds(1));
            options.FindAddress = static services => services.GetRequiredService<Port>().Address ?? "not open yet";
        });
        builder.Services.AddSingleton(_ => new Port(orders)).AddHostedService(static services => services.GetRequiredService<Port>());
        using var host = builder.Build();
        await host.StartAsync();
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await foreach (var instances in orders.WatchAsync(patience.Token))
        {
            if (instances is [var only])
            {
                Assert.Equal("http://10.0.0.1:8080", only.Value.ToString());
                break;
            }
        }

        await host.StopAsync();
        var port = host.Services.GetRequiredService<Port>();
        Assert.Equal((0, 0), (port.ListedAtStart, port.ListedAtStop));
    }

    [Fact]
    public async Task A_registration_without_a_server_logs_one_line_and_does_not_delay_shutdown()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        var lines = new Lines();
        builder.Logging.AddProvider(lines).AddFilter("Kv.Client", LogLevel.Information);
        builder.Services.AddKvClient(static options =>
            (options.Endpoints, options.Timeout) = ([$"http://127.0.0.1:{FreePorts.Next()}"], TimeSpan.FromMilliseconds(100)))
            .AddKvRegistration("lonely", "http://+:8080");
        using var host = builder.Build();
        await host.StartAsync();
        await lines.Failed.Task.WaitAsync(TimeSpan.FromMinutes(1));
        await host.StopAsync().WaitAsync(TimeSpan.FromMinutes(1));
        var line = Assert.Single(lines.All, static line => line.Contains("lonely", StringComparison.Ordinal));
        Assert.StartsWith("This process could not be registered as an instance of lonely; trying again: ", line, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', line);
    }

    [Fact]
    public void An_instance_needs_an_address() =>
        Assert.Contains(
            "FindAddress", Assert.Throws<ArgumentException>(static () => new ServiceCollection().AddKvRegistration("orders", static _ => { })).Message,
            StringComparison.Ordinal);

    /// <summary>Stands in for a web server: it counts the instances that callers see while its port is closed.</summary>
    private sealed class Port(KvGroup instances) : IHostedService
    {
        public string? Address { get; private set; }

        public int ListedAtStart { get; private set; } = -1;

        public int ListedAtStop { get; private set; } = -1;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            ListedAtStart = (await instances.ListAsync(cancellationToken)).Count;
            Address = "http://10.0.0.1:8080";
        }

        public async Task StopAsync(CancellationToken cancellationToken) => ListedAtStop = (await instances.ListAsync(cancellationToken)).Count;
    }

    private sealed class Lines : ILoggerProvider, ILogger
    {
        private readonly List<string> _all = [];

        public TaskCompletionSource Failed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public List<string> All
        {
            get
            {
                lock (_all)
                {
                    return [.. _all];
                }
            }
        }

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            lock (_all)
            {
                _all.Add($"{formatter(state, exception)}{(exception is null ? "" : $"\n{exception}")}");
            }

            if (eventId.Name == "RegistrationFailed")
            {
                Failed.TrySetResult();
            }
        }

        public void Dispose()
        {
            // There is nothing to release.
        }
    }
}
