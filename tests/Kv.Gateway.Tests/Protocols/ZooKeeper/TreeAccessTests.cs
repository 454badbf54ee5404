using System.Text;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Tests.Services;
using Xunit;
using static Kv.Gateway.Tests.ZooKeeper.TreeClient;

namespace Kv.Gateway.Tests.ZooKeeper;

/// <summary>Tests who may use ZooKeeper's port while auth is on. All nodes have the open ACL.</summary>
public sealed class TreeAccessTests : IAsyncLifetime
{
    private const int Ephemeral = 1, Sequential = 2, Persistent = 0, Recursive = 1;
    private const string Node = "/teams/jobs/a", SuperLogin = "admin:PASSWORD";

    private CertifiedHost _host = null!;

    private AuthHost Member => _host.Member;

    public async ValueTask InitializeAsync() => _host = await CertifiedHost.StartAsync("""
        kv.zookeeper { four-letter-words = ["*", dump, wchc, wchp, crst, srst], super-digest = "admin:gFryqDeujyN+ivrspw3xyzIRBuU=" }
        """);

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Theory]
    [InlineData("web")]
    [InlineData("plain")]
    public async Task A_subtree_is_closed_to_another_tenant_and_to_a_user_outside_tenants(string user)
    {
        using var owner = await AddTenantsAsync();
        using var other = await _host.OpenSessionAsync(user);
        (OpCode Type, Action<JuteWriter> Body)[] requests =
        [
            (OpCode.GetData, Read(Node)), (OpCode.Exists, Read(Node)), (OpCode.Exists, Read("/teams/jobs/missing")), (OpCode.GetAcl, Read(Node)),
            (OpCode.GetChildren, Read("/teams/jobs")), (OpCode.GetChildren2, Read("/teams/jobs")), (OpCode.GetAllChildrenNumber, Read("/teams/jobs")),
            (OpCode.MultiRead, Multi(OpCode.GetData, Read(Node))), (OpCode.AddWatch, PathAnd(Node, Persistent)),
            (OpCode.SetData, Set(Node)), (OpCode.Delete, PathAnd(Node, -1)), (OpCode.SetAcl, SetOpenAcl),
            (OpCode.Create, Create(Node)), (OpCode.Create, Create("/teams/jobs/b", Ephemeral)), (OpCode.Create, Create("/teams/jobs/", Sequential)),
            (OpCode.Multi, Multi(OpCode.Check, PathAnd(Node, 0))), (OpCode.Multi, Multi(OpCode.SetData, Set(Node))),
        ];

        foreach (var (type, body) in requests)
        {
            Assert.Equal((type, ZooError.NoAuth), (type, await other.CallAsync(type, body)));
        }

        static void SetOpenAcl(JuteWriter body)
        {
            body.WriteString(Node);
            AclEntry.WriteList(body, [AclEntry.Open]);
            body.WriteInt(-1);
        }
    }

    [Fact]
    public async Task A_parent_neither_lists_nor_counts_the_subtrees_of_others()
    {
        using var owner = await AddTenantsAsync();
        using var web = await _host.OpenSessionAsync("web");
        Assert.Equal(ZooError.None, await web.CallAsync(OpCode.Create, Create("/teams/web")));

        var (_, children) = await web.AskAsync(OpCode.GetChildren, Read("/teams"));
        var (_, descendants) = await web.AskAsync(OpCode.GetAllChildrenNumber, Read("/teams"));
        Assert.Equal(["web"], children.ReadStrings());
        Assert.Equal(1, descendants.ReadInt());
    }

    [Fact]
    public async Task Recursive_and_restored_watches_tell_nothing_of_the_subtrees_of_others()
    {
        using var owner = await AddTenantsAsync();
        using var web = await _host.OpenSessionAsync("web");
        Assert.Equal(ZooError.None, await web.CallAsync(OpCode.AddWatch, PathAnd("/", Recursive)));
        Assert.Equal(ZooError.None, await web.CallAsync(OpCode.SetWatches2, static body =>
        {
            body.WriteLong(0);
            for (var kind = 0; kind < 5; kind++)
            {
                body.WriteInt(1);
                body.WriteString(Node);
            }
        }));

        Assert.Equal(ZooError.None, await owner.CallAsync(OpCode.SetData, Set(Node)));
        Assert.Equal(ZooError.None, await web.CallAsync(OpCode.Create, Create("/teams/web")));
        Assert.Equal(["/teams/web"], web.Notified);
    }

    [Fact]
    public async Task Root_the_super_user_and_a_holder_of_the_role_may_enter_until_the_role_is_revoked()
    {
        using var owner = await AddTenantsAsync();
        using var root = await _host.OpenSessionAsync("root");
        using var super = await _host.OpenSessionAsync("nobody");
        using var holder = await _host.OpenSessionAsync("plain");
        await super.CallAsync(OpCode.Auth, static body =>
        {
            body.WriteInt(0);
            body.WriteString("digest");
            body.WriteBuffer(Encoding.UTF8.GetBytes(SuperLogin));
        });
        await Member.Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "plain", Role = "tenant:jobs" }, await Member.RootAsync());
        foreach (var client in (TreeClient[])[root, super, holder])
        {
            Assert.Equal(ZooError.None, await client.CallAsync(OpCode.SetData, Set(Node)));
        }

        Assert.Equal(ZooError.None, await holder.CallAsync(OpCode.AddWatch, PathAnd(Node, Persistent)));
        Assert.Equal(ZooError.None, await holder.CallAsync(OpCode.Create, Create("/teams/jobs/lock", Ephemeral)));
        await Member.Auth.UserRevokeRoleAsync(new AuthUserRevokeRoleRequest { Name = "plain", Role = "tenant:jobs" }, await Member.RootAsync());
        Assert.Equal(ZooError.None, await owner.CallAsync(OpCode.SetData, Set(Node)));

        var (_, ephemerals) = await holder.AskAsync(OpCode.GetEphemerals, static body => body.WriteString("/"));
        Assert.Empty(ephemerals.ReadStrings());
        Assert.Empty(holder.Notified);
    }

    [Fact]
    public async Task A_deleted_user_gets_no_notification_and_loses_its_session_at_its_next_request()
    {
        using var owner = await AddTenantsAsync();
        using var deleted = await _host.OpenSessionAsync("plain");
        using var root = await _host.OpenSessionAsync("root");
        Assert.Equal(ZooError.None, await deleted.CallAsync(OpCode.Create, Create("/lock", Ephemeral)));
        Assert.Equal(ZooError.None, await deleted.CallAsync(OpCode.AddWatch, PathAnd("/", Recursive)));

        await Member.Auth.UserDeleteAsync(new AuthUserDeleteRequest { Name = "plain" }, await Member.RootAsync());
        Assert.Equal(ZooError.None, await root.CallAsync(OpCode.Create, Create("/news")));

        Assert.Equal(ZooError.AuthenticationRequired, await deleted.CallAsync(OpCode.SetData, Set(Node)));
        Assert.Empty(deleted.Notified);
        Assert.Equal(ZooError.NoNode, await root.CallAsync(OpCode.Exists, Read("/lock")));
    }

    [Fact]
    public async Task The_certificate_of_no_user_is_refused_from_the_moment_that_auth_is_enabled()
    {
        using var client = await _host.OpenSessionAsync("nobody");
        Assert.Equal(ZooError.None, await client.CallAsync(OpCode.GetData, Read("/")));

        await Member.RootAsync();
        Assert.Equal(ZooError.AuthenticationRequired, await client.CallAsync(OpCode.GetData, Read("/")));
    }

    [Fact]
    public async Task A_client_that_cannot_log_in_later_gets_no_session()
    {
        await using var host = await CertifiedHost.StartAsync();
        await host.Member.RootAsync();

        await Assert.ThrowsAnyAsync<IOException>(() => host.OpenSessionAsync("nobody"));
    }

    [Fact]
    public async Task Only_the_words_for_health_and_counters_need_no_user()
    {
        using var owner = await AddTenantsAsync();
        string[] open = ["ruok", "isro", "srvr", "stat", "mntr", "wchs"], forUsers = ["conf", "dirs", "envi"];
        string[] all = [.. open, .. forUsers, "cons", "dump", "wchc", "wchp", "crst", "srst"];

        foreach (var (user, allowed) in ((string, string[])[])[("nobody", open), ("web", [.. open, .. forUsers]), ("root", all)])
        {
            var answered = new List<string>();
            foreach (var word in all)
            {
                var reply = await _host.SendWordAsync(user, word);
                answered.AddRange(reply.Contains("is not executed", StringComparison.Ordinal) ? [] : [word]);
            }

            Assert.Equal(allowed, answered);
            Assert.Equal(user == "root", (await _host.SendWordAsync(user, "stat")).Contains("127.0.0.1", StringComparison.Ordinal));
        }
    }

    /// <summary>Adds the tenants <c>jobs</c> and <c>web</c> and the user <c>plain</c>. Returns the client of <c>jobs</c>, which has created a node.</summary>
    private async Task<TreeClient> AddTenantsAsync()
    {
        await _host.AddTenantAsync("jobs", "/teams/jobs");
        await _host.AddTenantAsync("web", "/teams/web");
        await Member.AddUserAsync("plain", "plain/");
        var owner = await _host.OpenSessionAsync("jobs");
        foreach (var path in (string[])["/teams", "/teams/jobs", Node])
        {
            Assert.Equal(ZooError.None, await owner.CallAsync(OpCode.Create, Create(path)));
        }

        return owner;
    }
}
