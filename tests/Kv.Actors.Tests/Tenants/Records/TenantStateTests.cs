using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tenants.Records;
using Kv.Actors.ZooKeeperTree;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Tenants.Records;

public sealed class TenantStateTests
{
    private readonly TenantMachine _store = new();

    public TenantStateTests() => _store.Edit(new TenantEdit("add", "shop", ["a/"], Users: ["ann"], QuotaBytes: 1000));

    [Fact]
    public void The_stored_form_is_fixed_and_survives_a_checkpoint()
    {
        _store.Release("shop", 1);
        _store.Restart();

        Assert.Equal(
            """{"version":1,"tenants":[{"tenant":{"id":1,"name":"shop","prefixes":["a/"],"subtrees":[],"users":["ann"],"quotaBytes":1000,"""
            + """
            "historySeconds":0},"compacted":1}]}
            """,
            _store.Root.Tenants.ToJson());
        Assert.Equal(DataVersion.HasTenants, _store.Root.DataVersion);
    }

    [Fact]
    public void The_space_equals_a_recount_after_any_writes_compactions_edits_and_restarts() => Assert.All(TestSeeds.Of(20, 500), static seed =>
    {
        var (store, random) = (new TenantMachine(), new Prng((ulong)seed));
        string[] prefixes = ["a", "a/", "b/", "a-prefix-of-more-than-16-bytes/1", "a-prefix-of-more-than-16-bytes/2"];
        store.Edit(new TenantEdit("add", "shop", ["a/"]));
        for (var step = 0; step < 200; step++)
        {
            var (prefix, lease) = (prefixes[random.NextInt(prefixes.Length)], random.NextInt(4));
            var request = random.NextInt(10) switch
            {
                0 => Delete($"{prefix}{random.NextInt(3)}"),
                1 => Compact(store.Root.Kv.CurrentRevision - random.NextInt(3)),
                2 => Grant(lease, 60),
                3 => Revoke(lease),
                4 => store.EntryOf(new TenantEdit("set", "shop", [prefix])),
                _ => Put($"{prefix}{random.NextInt(3)}", new string('v', random.NextInt(99)), lease),
            };
            store.Apply(request, leaseOwner: lease % 2);
            if (random.NextBool(0.03))
            {
                store.Restart();
            }

            var own = KeyRange.Prefix(store["shop"].Prefixes[0]);
            var keyBytes = store.Root.Kv.StoredAfter(default).Where(record => own.Contains(record.Key)).Sum(KvWire.BoltBytes);
            var leases = store.Root.Leases.InOrder().Count(static granted => granted.Id.Value % 2 == 1);
            Assert.Equal(keyBytes + (leases * TenantSpace.LeaseBytes), store.Root.TenantSpace.BytesOf(store["shop"]));
        }
    });

    [Theory]
    [InlineData("/x/jobs", true)]
    [InlineData("/x/jobs/a", true)]
    [InlineData("/x/jobs/a/b", true)]
    [InlineData("/x/jobs2", false)]
    [InlineData("/x/jobs2/a", false)]
    [InlineData("/x", false)]
    public void A_subtree_has_all_keys_of_its_nodes_and_no_others(string path, bool isOwned)
    {
        _store.Edit(new TenantEdit("set", "shop", Subtrees: ["/x/jobs"]));

        byte[][] keys = [TreeKeys.Node(path)!, TreeKeys.Data(path), TreeKeys.Sweep(path)];
        Assert.All(keys, key => Assert.Equal(isOwned, _store.Root.Tenants.OfKey(key) is not null));
    }

    [Fact]
    public void A_consul_prefix_has_the_other_keys_of_its_entries()
    {
        _store.Edit(new TenantEdit("set", "shop", ["consul/kv/web/", "consul/service/web/"]));

        var result = CatalogKeys.Bytes(CatalogKeys.State(CatalogKeys.Instance("web", "node", "id"), "check"));
        byte[][] folders = [ConsulKeys.Kv, ConsulKeys.Meta, ConsulKeys.Lock, ConsulKeys.Delay];
        Assert.All(folders.Select(static folder => ConsulKeys.In(folder, "web/a")).Append(result), key => Assert.NotNull(_store.Root.Tenants.OfKey(key)));
        Assert.True(TenantKeys.IsHealthResult(result));
    }

    [Fact]
    public void The_role_follows_prefixes_and_users_and_a_new_quota_keeps_the_auth_revision()
    {
        _store.Edit(new TenantEdit("set", "shop", ["b/"], Users: ["bob"]));
        var auth = _store.Root.Auth;
        _store.Edit(new TenantEdit("set", "shop", QuotaBytes: 5));

        Assert.Same(auth, _store.Root.Auth);
        Assert.Equal(Text("b/"), Assert.Single(auth.Roles["tenant:shop"].KeyPermission).Key);
        Assert.Equal((false, true), (auth.Users["ann"].Has("tenant:shop"), auth.Users["bob"].Has("tenant:shop")));
    }

    [Fact]
    public void A_removal_keeps_keys_and_leases_and_a_new_tenant_of_that_name_does_not_own_the_leases()
    {
        _store.Apply(Grant(1, 60), _store["shop"].Id);
        _store.Apply(Put("a/k", "v", lease: 1));
        _store.Edit(new TenantEdit("remove", "shop"));
        Assert.Empty(_store.Root.Auth.Roles);
        Assert.Equal("v", Value(_store.Root, "a/k"));

        _store.Restart();
        _store.Edit(new TenantEdit("add", "shop", ["a/"]));
        Assert.Equal(KvError.None, _store.Apply(Revoke(1)));
        Assert.Equal(0, _store.Root.TenantSpace.LeasesOf(_store["shop"]));
    }

    [Fact]
    public void A_change_is_refused_if_tenants_or_users_have_changed_since_its_validation()
    {
        var overlapping = _store.EntryOf(new TenantEdit("add", "second", Subtrees: ["/x"]));
        _store.Edit(new TenantEdit("set", "shop", Subtrees: ["/x"]));
        Assert.Equal(KvError.AuthOldRevision, _store.Apply(overlapping));

        var withBob = _store.EntryOf(new TenantEdit("set", "shop", Users: ["bob"]));
        _store.Apply(new InternalRaftRequest { AuthUserDelete = new AuthUserDeleteRequest { Name = "bob" } });
        Assert.Equal(KvError.AuthOldRevision, _store.Apply(withBob));
        Assert.Equal(KvError.InvalidAuthMgmt, _store.Apply(new InternalRaftRequest { TenantChange = "{}" }));
    }

    [Fact]
    public void A_deleted_user_leaves_its_tenant()
    {
        _store.Apply(new InternalRaftRequest { AuthUserDelete = new AuthUserDeleteRequest { Name = "ann" } });

        Assert.Empty(_store["shop"].Users);
    }
}
