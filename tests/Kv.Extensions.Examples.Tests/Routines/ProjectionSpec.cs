using Akka.Hosting;
using Akka.Persistence.Query;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Routines;

/// <summary>A store for each test, and applications with the projection <c>sales</c>.</summary>
public abstract class ProjectionSpec : IAsyncLifetime
{
    protected const string Check = "kv-projection-sales";

    protected static readonly KvProjectionOptions Sales = new() { Name = "sales", Tag = Orders.Tag };

    private KvTestServer _server = null!;

    protected KvClient Store { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await KvTestServer.StartAsync();
        Store = new KvClient(_server.Url);
    }

    public async ValueTask DisposeAsync()
    {
        await Store.DisposeAsync();
        await _server.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    protected Task UntilCountAsync(string prefix, int keys) => Eventually.ReturnsAsync(() => Store.CountAsync(KvRange.Prefix(prefix)), count => count == keys);

    private protected Task<TestHost> StartAsync(Action<AkkaConfigurationBuilder>? configure = null) => TestHost.StartAsync(akka =>
    {
        akka.WithKvPersistence(_server.Url);
        configure?.Invoke(akka);
    });

    private protected Task<TestHost> StartAsync(KvProjectionOptions options, Func<EventEnvelope, KvProjectionContext, Task>? handler = null) =>
        StartAsync(akka => akka.WithKvProjection(options, handler ?? ProjectionTests.CountAsync));
}
