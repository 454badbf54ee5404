using System.Collections.Concurrent;
using System.Threading.Channels;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Node;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tests.Node;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.ZooKeeperTree.TreeMachine;

namespace Kv.Actors.Tests.Adapters.ZooKeeper.Connections;

/// <summary>Tests connections to one member in states that a real socket reaches only by chance.</summary>
public sealed class ClientConnectionTests : IAsyncLifetime, IConnectionLog
{
    private const int NotificationXid = -1, RequestXid = 1;

    private readonly TestCluster _cluster = new(hocon: "kv.zookeeper.enabled = on, kv.tenants.max-wait = 5m");
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentQueue<string> _reasons = new();
    private ZooKeeperAdapter _adapter = null!;

    private KvNode Node => _cluster["a"];

    public async ValueTask InitializeAsync()
    {
        await _cluster.StartAsync("a", ["a"]);
        var store = new StoreClient(() => Node, TimeProvider.System, _stopping.Token);
        _adapter = new ZooKeeperAdapter(store, Node.Settings.ZooKeeper!, this, static count => new byte[count]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _cluster.DisposeAsync();
        _stopping.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_waiting_notification_is_sent_before_the_reply_to_a_login(bool isSasl)
    {
        var watcher = await FakeClient.ConnectAsync(_adapter);
        var writer = await FakeClient.ConnectAsync(_adapter);
        var sent = new TaskCompletionSource();
        watcher.Sending = sent.Task;
        Assert.Equal(ZooError.NoNode, await watcher.CallAsync(Read(OpCode.Exists, "/a", setsWatch: true)));

        Assert.Equal(ZooError.None, await writer.CallAsync(Create("/a")));
        watcher.Send(isSasl ? Request(OpCode.Sasl, static body => body.WriteBuffer([])) : Digest("ann:x"));
        sent.SetResult();

        var first = await watcher.ReceiveAsync();
        var second = await watcher.ReceiveAsync();
        Assert.Equal((NotificationXid, RequestXid), (first.Xid, second.Xid));
    }

    [Fact]
    public async Task A_large_list_holds_no_memory_while_it_waits_for_its_tenants_turn()
    {
        var client = await ConnectToLargeTenantAsync();
        using var running = await TakeWholeShareAsync();

        client.Send(Read(OpCode.GetChildren, "/large"));
        await Eventually.HoldsAsync(() => running.Queue.Waiting == 1);
        Assert.InRange(client.HeldBytes, 0, ClientConnection.ShareBytes);

        running.Dispose();
        Assert.Equal((RequestXid, ZooError.None), await client.ReceiveAsync());
        await Eventually.HoldsAsync(() => client.HeldBytes == 0);
    }

    [Fact]
    public async Task A_large_list_holds_no_turn_while_it_waits_for_memory()
    {
        var client = await ConnectToLargeTenantAsync();
        var checks = client.MemoryChecks;
        client.IsMemoryShort = true;

        var listing = client.CallAsync(Read(OpCode.GetChildren, "/large"));
        await Eventually.HoldsAsync(() => client.MemoryChecks > checks + 2);
        Assert.True(Node.Tenants.Scheduler.IsIdle);
        Assert.False(listing.IsCompleted);

        client.IsMemoryShort = false;
        Assert.Equal(ZooError.None, await listing);
    }

    [Fact]
    public async Task A_lasting_shortage_of_memory_ends_a_large_list_but_no_small_read()
    {
        var client = await ConnectToLargeTenantAsync();
        client.IsMemoryShort = true;

        Assert.Equal(ZooError.None, await client.CallAsync(Read(OpCode.GetData, "/large")));
        await Assert.ThrowsAsync<ChannelClosedException>(() => client.CallAsync(Read(OpCode.GetChildren, "/large")));
        await Eventually.HoldsAsync(() => _reasons.Any(static reason => reason.Contains("no memory for a reply", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_session_is_renewed_while_its_reconnect_waits_for_the_store()
    {
        var session = (await FakeClient.ConnectAsync(_adapter)).SessionId;
        using var busy = new BusyStores([Node]);
        await busy.BeginAsync(Node);

        var resuming = FakeClient.ConnectAsync(_adapter, session);
        await UntilRenewedWithoutTrafficAsync();
        busy.End();
        Assert.Equal(session, (await resuming).SessionId);
    }

    [Fact]
    public async Task A_session_is_renewed_while_its_queue_is_too_full_to_read_pings()
    {
        var client = await FakeClient.ConnectAsync(_adapter);
        using var busy = new BusyStores([Node]);
        await busy.BeginAsync(Node);

        client.Send(Create("/waiting"));
        for (var i = 0; i < 1100; i++)
        {
            client.Send(Read(OpCode.Exists, "/waiting"));
        }

        await UntilRenewedWithoutTrafficAsync();
        busy.End();
        Assert.Equal((RequestXid, ZooError.None), await client.ReceiveAsync());
    }

    [Fact]
    public async Task A_client_that_writes_before_it_reads_is_read_while_there_is_memory()
    {
        const int Requests = 1100;
        var client = await FakeClient.ConnectAsync(_adapter);
        var sent = new TaskCompletionSource();
        client.Sending = sent.Task;
        Assert.Equal(ZooError.None, await client.CallAsync(Read(OpCode.Exists, "/")));
        for (var i = 0; i < Requests; i++)
        {
            client.Send(Read(OpCode.Exists, "/"));
        }

        await Eventually.HoldsAsync(() => !client.IsBacklogged);
        client.IsMemoryShort = true;
        Assert.True(client.IsBacklogged);

        client.IsMemoryShort = false;
        sent.SetResult();
        for (var i = 0; i < Requests; i++)
        {
            Assert.Equal((RequestXid, ZooError.None), await client.ReceiveAsync());
        }
    }

    void IConnectionLog.Closed(ClientConnection connection, string reason) => _reasons.Enqueue(reason);

    ValueTask IConnectionLog.WroteAsync(ClientConnection connection, IReadOnlyList<byte[]> requests, IReadOnlyList<WriteResult>? results) => default;

    ValueTask IConnectionLog.SessionChangedAsync(ClientConnection connection, bool isOpened) => default;

    ValueTask IConnectionLog.LoginFailedAsync(ClientConnection connection, string user) => default;

    private static byte[] Read(OpCode type, string path, bool setsWatch = false) => Request(type, body =>
    {
        body.WriteString(path);
        body.WriteBool(setsWatch);
    });

    private static byte[] Digest(string credentials) => Request(OpCode.Auth, body =>
    {
        body.WriteInt(0);
        body.WriteString("digest");
        body.WriteString(credentials);
    });

    /// <summary>Makes <c>/large</c> a tenant's subtree, with a list of children of about 500 kB.</summary>
    private async Task<FakeClient> ConnectToLargeTenantAsync()
    {
        var client = await FakeClient.ConnectAsync(_adapter);
        var children = Enumerable.Range(0, 2000).Select(static number => Create($"/large/{number:D250}"));
        Assert.Equal(ZooError.None, await client.CallAsync(Multi([Create("/large"), .. children])));
        var added = await Node.Tenants.Editor.EditAsync(new TenantEdit(TenantEdit.Add, "large", Subtrees: ["/large"]), user: "", _stopping.Token);
        Assert.True(added.Ok);
        return client;
    }

    /// <summary>Waits for more renewals than the two that earlier requests can cause.</summary>
    private Task UntilRenewedWithoutTrafficAsync()
    {
        var renewed = Node.Leases.Lessor.Renewed;
        return Eventually.HoldsAsync(() => Node.Leases.Lessor.Renewed > renewed + 2);
    }

    private ValueTask<Turn> TakeWholeShareAsync()
    {
        var tenant = Node.PublishedState.Current.Tenants.Find("large");
        return Node.Tenants.Scheduler.EnterAsync(tenant, TimeSpan.FromSeconds(1));
    }
}
