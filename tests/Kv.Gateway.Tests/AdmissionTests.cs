using Grpc.Core;
using Kv.Actors.Admission;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Gateway.Tests.Commands;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.AdmissionHost;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests;

/// <summary>Tries each way in against each limit of the request gate.</summary>
public sealed class AdmissionTests
{
    private const int Large = 4000;

    private static readonly Dictionary<string, WayIn> _ways = new()
    {
        ["gRPC"] = new(
            "EtcdProtocol",
            static host => ResultOfAsync(host.Kv.RangeAsync(new RangeRequest { Key = B("t/") }).ResponseAsync),
            static (host, bytes) => PutAsync(host, host.NewKey(), bytes),
            static host => ResultOfAsync(host.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 }).ResponseAsync)),
        ["web UI"] = new(
            "UiProtocol",
            static host => host.HttpAsync("GET", $"/ui/api/tree?prefix={B("t/k").ToBase64()}"),
            static (host, bytes) => host.HttpAsync("POST", "/ui/v3/kv/put", JsonPut(host.NewKey(), bytes)),
            static host => host.HttpAsync("POST", "/ui/v3/lease/grant", """{"TTL":600}""")),
        ["v2"] = new(
            "V2Protocol",
            static host => host.HttpAsync("GET", "/v2/keys/t/k"),
            static (host, bytes) => host.HttpAsync("PUT", $"/v2/keys/{host.NewKey()}?value={Value(bytes)}"),
            static host => host.HttpAsync("PUT", $"/v2/keys/{host.NewKey()}?value=v&ttl=600")),
        ["Consul"] = new(
            "ConsulProtocol",
            static host => host.HttpAsync("GET", "/v1/kv/t/k"),
            static (host, bytes) => host.HttpAsync("PUT", $"/v1/kv/{host.NewKey()}", Value(bytes)),
            static host => host.HttpAsync("PUT", "/v1/session/create"),
            LeaseError: "429"),
        ["ZooKeeper"] = new(
            "ZooKeeperProtocol",
            static host => host.ReadNodeAsync("/t"),
            static (host, bytes) => host.CreateNodeAsync($"/{host.NewKey()}", bytes),
            static host => host.ReadNodeAsync("/t"),
            LeaseError: Closed,
            SpaceError: "QuotaExceeded"),
        ["extension"] = new(
            Protocol: null,
            static host => ResultOfAsync(host.Node.Context.ReadAsync()),
            static (host, bytes) => ResultOfAsync(host.Node.Context.CommitAsync(new KvTxn().Put(host.NewKey(), Value(bytes)))),
            static host => ResultOfAsync(host.Node.Context.HoldLeaseAsync(TimeSpan.FromMinutes(10))),
            LeaseError: nameof(KvError.TooManyLeases),
            SpaceError: nameof(KvError.NoSpace)),
    };

    /// <summary>The protocols of status pages, of the operator's commands and of the disabled v2 API. No keys are read or written through them.</summary>
    private static readonly string[] _administrative =
        ["StatusProtocol", "TenantProtocol", "UndoProtocol", "ImportProtocol", "DiagnosisProtocol", "DisabledV2Protocol"];

    public static TheoryData<string> Ways => [.. _ways.Keys];

    /// <summary>It compares the types, because the list creates only the protocols whose flags a test knows.</summary>
    [Fact]
    public void Every_protocol_has_a_row()
    {
        var protocols = typeof(ProtocolList).Assembly.GetTypes().Where(static type => type.IsClass && type.IsAssignableTo(typeof(IProtocol)));
        var rows = _ways.Values.Select(static way => way.Protocol).OfType<string>().Concat(_administrative);

        Assert.Equal(protocols.Select(static type => type.Name).Order(), rows.Order());
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_burst_of_leases_stops_before_the_limit_and_another_client_still_gets_one(string name)
    {
        await using var host = await StartAsync("kv.limits.max-leases = 16");

        var results = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => _ways[name].Lease(host)));

        var errors = results.Where(static result => result != Done).ToList();
        Assert.InRange(errors.Count, 5, 15);
        Assert.All(errors, error => Assert.Contains(_ways[name].LeaseError, error, StringComparison.Ordinal));
        Assert.Equal(Done, await _ways[name == "Consul" ? "gRPC" : "Consul"].Lease(host));
        Assert.Equal(errors.Count, await host.RefusalsAsync("leases"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Reads_and_writes_wait_for_their_turn_and_a_full_tenant_is_refused(string name)
    {
        var way = _ways[name];
        await using var host = await StartAsync();
        var tenant = await host.AddTenantAsync(quotaBytes: Large);
        using var own = await host.Node.Tenants.Scheduler.EnterAsync(tenant, TimeSpan.FromSeconds(1));
        using var others = await host.Node.Tenants.Scheduler.EnterAsync(tenant: null, TimeSpan.FromSeconds(1));

        Task<string>[] calls = [way.Read(host), way.Write(host, Large)];
        await Eventually.HoldsAsync(() => own.Queue.Waiting + others.Queue.Waiting + calls.Count(static call => call.IsCompleted) == 2);
        Assert.All(calls, call => Assert.Equal(way.IsExemptFromTenants, call.IsCompleted));
        own.Dispose();
        others.Dispose();
        Assert.Equal([Done, Done], await Task.WhenAll(calls));

        Assert.Contains(way.IsExemptFromTenants ? Done : way.SpaceError, await way.Write(host, 1), StringComparison.Ordinal);
        Assert.Equal(way.IsExemptFromTenants ? 0 : 1, await host.RefusalsAsync("tenant-quota"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_tenant_reaches_its_share_of_the_memory_before_the_cluster_is_full(string name)
    {
        var way = _ways[name];
        await using var host = await StartAsync("kv.store.key-memory-bytes = 1MiB");
        await host.AddTenantAsync();
        var result = Done;
        for (var puts = 0; puts < 100 && result == Done; puts++)
        {
            result = await PutAsync(host, host.NewKey() + Value(40_000), 1);
        }

        Assert.Equal(Done, await PutAsync(host, "other", 1));
        Assert.Contains(way.IsExemptFromTenants ? Done : way.SpaceError, await way.Write(host, 1), StringComparison.Ordinal);
        Assert.Empty(host.State.Alarms.All);
        Assert.Equal(way.IsExemptFromTenants ? 1 : 2, await host.RefusalsAsync("tenant-key-memory"));
        Assert.Contains("full: it has used its share of the memory", await ListTenantsAsync(host), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tenant_that_deletes_all_its_keys_at_its_share_does_not_stop_the_others()
    {
        await using var host = await StartAsync("kv.store.key-memory-bytes = 10000, kv.compaction.auto-retention = 0");
        await host.AddTenantAsync();
        var result = Done;
        while (result == Done)
        {
            result = await PutAsync(host, host.NewKey(), 1);
        }

        await host.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("t/"), RangeEnd = B("t0") });

        Assert.True(host.State.Kv.Stats.KeyMemoryBytes > 10_000);
        Assert.Equal(Done, await PutAsync(host, "other", 1));
        Assert.Empty(host.State.Alarms.All);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_full_store_refuses_writes_and_serves_reads(string name)
    {
        var way = _ways[name];
        await using var host = await StartAsync("kv.store.quota-bytes = 1000000");
        Assert.NotEqual(Done, await PutAsync(host, "large", 1 << 20));

        Assert.Contains(way.SpaceError, await way.Write(host, 1), StringComparison.Ordinal);
        Assert.Equal(Done, await way.Read(host));
        Assert.Equal((1, 1), (await host.RefusalsAsync("quota"), await host.RefusalsAsync("space-alarm")));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_large_write_waits_for_room_while_small_ones_pass(string name)
    {
        await using var host = await StartAsync();
        var occupant = Occupy(host);

        var large = _ways[name].Write(host, Large);
        await QueuedAsync(host, 1);
        Assert.Equal(Done, await PutAsync(host, "small", 1));
        Assert.False(large.IsCompleted);

        host.Node.Setup.Member.Waiting.Take(occupant);
        Assert.Equal(Done, await large);
    }

    [Fact]
    public async Task A_burst_of_large_writes_succeeds_in_order()
    {
        await using var host = await StartAsync();
        var occupant = Occupy(host);

        var writes = Enumerable.Range(0, 40).Select(_ => new InternalRaftRequest { Put = new PutRequest { Key = B("k"), Value = B(Value(700_000)) } }).ToList();
        var answers = writes.ConvertAll(write => host.Node.ProposeAsync<PutResponse>(write));
        host.Node.Setup.Member.Waiting.Take(occupant);
        var results = await Task.WhenAll(answers);

        Assert.All(results, static result => Assert.Equal(KvError.None, result.Error));
        var revisions = results.Select(static result => result.Value!.Header.Revision).ToList();
        Assert.Equal(revisions.Order(), revisions);
    }

    [Fact]
    public async Task A_waiting_write_whose_client_has_gone_changes_nothing()
    {
        await using var host = await StartAsync();
        var occupant = Occupy(host);

        using (host.Kv.PutAsync(new PutRequest { Key = B("gone"), Value = B(Value(Large)) }))
        {
            await QueuedAsync(host, 1);
        }

        await QueuedAsync(host, 0);
        host.Node.Setup.Member.Waiting.Take(occupant);
        Assert.Equal(Done, await PutAsync(host, "later", Large));
        Assert.Null(host.State.Kv.Get("gone"u8));
    }

    [Fact]
    public async Task A_limit_of_proposals_that_the_operator_has_set_refuses_at_once()
    {
        await using var host = await StartAsync("kv.raft.max-waiting-proposals = 8");
        for (var i = 0; i < 8; i++)
        {
            Occupy(host);
        }

        Assert.Contains("etcdserver: too many requests", await PutAsync(host, "k", 1), StringComparison.Ordinal);
        Assert.Contains("etcdserver: too many requests", await PutAsync(host, "k", Large), StringComparison.Ordinal);
        Assert.Equal(2, await host.RefusalsAsync("proposals"));
    }

    [Fact]
    public async Task At_the_limit_of_leases_a_v2_key_can_be_refreshed_and_a_deleted_one_makes_room()
    {
        await using var host = await StartAsync("kv.limits.max-leases = 3");
        Assert.Equal(Done, await host.HttpAsync("PUT", "/v2/keys/k?value=v&ttl=600"));
        Assert.NotEqual(Done, await _ways["v2"].Lease(host));

        Assert.Equal(Done, await host.HttpAsync("PUT", "/v2/keys/k?refresh=true&ttl=600"));
        Assert.Equal(Done, await host.HttpAsync("DELETE", "/v2/keys/k"));
        await Eventually.HoldsAsync(() => host.State.Leases.Count <= 2);
        Assert.Equal(Done, await _ways["v2"].Lease(host));
    }

    [Fact]
    public async Task A_tenant_with_many_clients_reaches_its_share_of_the_leases_and_leaves_some_for_others()
    {
        await using var host = await StartAsync("kv.limits.max-leases = 34");
        var user = new AuthUserAddRequest { Name = "t", Options = new() { NoPassword = true } };
        await host.Node.ProposeAsync<AuthUserAddResponse>(new InternalRaftRequest { AuthUserAdd = user });
        await host.AddTenantAsync(users: ["t"]);

        for (var id = 1; id <= 34; id++)
        {
            var grant = new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = id, TTL = 600 } };
            await host.Node.WriteAsync<LeaseGrantResponse>(new Write(grant, Requester.InProcess(RequesterKind.Client, $"machine {id}", "t"), Caller: null));
        }

        Assert.Equal(6, await host.RefusalsAsync("tenant-leases"));
        Assert.Equal(Done, await _ways["gRPC"].Lease(host));
        Assert.Contains("full: it has used its share of the leases", await ListTenantsAsync(host), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_member_gets_its_own_leases_beyond_the_limit()
    {
        await using var host = await StartAsync("kv.limits.max-leases = 2");
        Assert.NotEqual(Done, await _ways["extension"].Lease(host));

        Assert.True((await host.Node.Services.Grant(Requester.Member, 600)).Ok);
    }

    [Fact]
    public async Task The_writes_of_an_extension_keep_their_order_while_one_waits()
    {
        await using var host = await StartAsync();
        var occupant = Occupy(host);

        Task[] writes = [host.Node.Context.CommitAsync(new KvTxn().Put("k", Value(Large))), host.Node.Context.CommitAsync(new KvTxn().Put("k", Value(1)))];
        await QueuedAsync(host, 2);
        host.Node.Setup.Member.Waiting.Take(occupant);
        await Task.WhenAll(writes);

        Assert.Equal(1, host.State.Kv.Get("k"u8)!.ValueLength);
    }

    [Fact]
    public async Task A_full_queue_refuses_with_the_error_that_clients_retry_and_the_queued_writes_succeed()
    {
        await using var host = await StartAsync();
        var limit = host.Node.Settings.MaxWaitingProposals;
        var occupants = Enumerable.Range(0, limit).Select(_ => Occupy(host, bytes: 1)).ToList();
        var writes = Enumerable.Range(0, limit)
            .Select(_ => host.Node.ProposeAsync<PutResponse>(new InternalRaftRequest { Put = new PutRequest { Key = B("k") } }))
            .ToList();

        // Each other client may still queue a few writes.
        var others = Enumerable.Range(0, 8).SelectMany(_ => new[] { PutAsync(host, host.NewKey(), 1), _ways["Consul"].Write(host, 1) }).ToList();
        await QueuedAsync(host, writes.Count + others.Count);
        await FailsAsync(StatusCode.Unavailable, "there is no connection available", host.Kv.PutAsync(new PutRequest { Key = B("k") }));
        Assert.StartsWith("429", await _ways["Consul"].Write(host, 1), StringComparison.Ordinal);
        Assert.True((await host.Node.Services.Grant(Requester.Member, 600)).Ok);

        occupants.ForEach(occupant => host.Node.Setup.Member.Waiting.Take(occupant));
        await Task.WhenAll(writes);
        Assert.All(await Task.WhenAll(others), static result => Assert.Equal(Done, result));
        Assert.Equal(writes.Count, host.State.Kv.Get("k"u8)!.Version);
    }

    private static async Task<string> ListTenantsAsync(AdmissionHost host) =>
        (await CommandRun.OfAsync(["tenant", "list", $"--endpoints={host.Endpoint}"])).Output;

    private static string Value(int bytes) => new('v', bytes);

    private static string JsonPut(string key, int bytes) => $$"""{"key":"{{B(key).ToBase64()}}","value":"{{B(Value(bytes)).ToBase64()}}"}""";

    private static Task<string> PutAsync(AdmissionHost host, string key, int bytes) =>
        ResultOfAsync(host.Kv.PutAsync(new PutRequest { Key = B(key), Value = B(Value(bytes)) }).ResponseAsync);

    private static async Task QueuedAsync(AdmissionHost host, int writes) =>
        await Eventually.ReturnsAsync(() => host.MetricAsync("kvactors_limit_used{limit=\"queued-writes\"}"), queued => queued == writes);

    /// <summary>Adds a proposal that Raft never gets. By default it takes all room for large writes.</summary>
    private static RequestId Occupy(AdmissionHost host, long? bytes = null)
    {
        var table = host.Node.Setup.Member.Waiting;
        var request = new InternalRaftRequest { Header = new RequestHeader { Id = table.NextId().Value } };
        var proposal = new Proposal<PutResponse>(request, MonotonicTime.Never, new byte[bytes ?? host.Node.Settings.Memory.WaitingWriteBytes]);
        Assert.True(table.TryAdd(proposal));
        return proposal.Id;
    }
}
