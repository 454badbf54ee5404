using System.Text;
using Kv.Actors.Adapters.Consul;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Mvcc;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul;

/// <summary>Base class for tests of Consul's actors. The actor runs in the test kit's system, and the store is a real member named <c>a</c>.</summary>
public abstract class ConsulActorTest : PatientTestKit
{
    private readonly TestCluster _cluster = new();

    protected ConsulActorTest() => Consul = new ConsulAdapter(new StoreClient(() => _cluster["a"], TimeProvider.System, Stopping.Token));

    private protected CancellationTokenSource Stopping { get; } = new();

    private protected ConsulAdapter Consul { get; }

    private protected StoreClient Store => Consul.Store;

    private protected MvccRoot State => Store.LocalState.Kv;

    /// <inheritdoc/>
    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        await _cluster.StartAsync("a", ["a"]);
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await Stopping.CancelAsync();
        await base.DisposeAsync();
        await _cluster.DisposeAsync();
        Stopping.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Creates a session without a TTL that depends on some service checks, and returns it as stored.</summary>
    private protected async Task<Session> CreateSessionAsync(TimeSpan lockDelay = default, params string[] checks)
    {
        var session = new Session(Guid.NewGuid().ToString(), "", "a", lockDelay, Session.Releases, "", [], checks);
        Assert.Null(await Consul.Sessions.CreateAsync(Store.Member, session, TimeSpan.Zero));
        return Session.Find(State, session.Id)!;
    }

    private protected async Task<bool> AcquireAsync(string key, Session session)
    {
        var operation = new ConsulOperation(ConsulOperation.Lock, Encoding.UTF8.GetBytes(key), Session: session.Id);
        return (await Consul.Keys.WriteAsync(Store.Member, KvRequest.Of(operation))).Value!.Succeeded;
    }
}
