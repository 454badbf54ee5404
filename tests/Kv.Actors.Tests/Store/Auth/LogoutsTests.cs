using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tests.Tenants;
using Xunit;

namespace Kv.Actors.Tests.Auth;

public sealed class LogoutsTests
{
    private readonly TenantMachine _store = new();

    public LogoutsTests()
    {
        _store.Apply(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = AuthState.Root } });
        _store.Apply(new InternalRaftRequest { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = AuthState.Root, Role = AuthState.Root } });
        _store.Apply(new InternalRaftRequest { AuthEnable = new AuthEnableRequest() });
    }

    private AuthState Auth => _store.Root.Auth;

    [Fact]
    public void A_logout_ends_one_login_also_for_a_write_that_a_late_member_proposes_and_after_a_restart()
    {
        var (ended, other) = (LogIn("ann", 1), LogIn("ann", 2));
        Assert.Equal(1, _store.Root.DataVersion);

        Assert.Equal(KvError.None, LogOut(ended));
        _store.Restart();

        Assert.Equal((DataVersion.HasLogouts, ended.Revision), (_store.Root.DataVersion, Auth.Revision));
        Assert.Equal(KvError.InvalidAuthToken, Apply(ended, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 1, TTL = 60 } }));
        Assert.Equal(KvError.None, Apply(other, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 1, TTL = 60 } }));
    }

    [Fact]
    public void Another_spelling_of_a_token_is_the_same_login()
    {
        LogOut(LogIn("ann", 1));

        Assert.Equal(KvError.InvalidAuthToken, Auth.WithToken(new AuthCaller("ann", Auth.Revision), "secret1.007").Error);
    }

    [Fact]
    public void A_full_list_ends_all_earlier_tokens_of_its_user_and_starts_again()
    {
        var (first, open, ofBob) = (LogIn("ann", 0), LogIn("ann", -1), LogIn("bob", 0));
        for (var i = 0; i <= Logouts.MaxLogins; i++)
        {
            Assert.Equal(KvError.None, LogOut(LogIn("ann", i)));
        }

        _store.Restart();

        Assert.Single(Auth.Users["ann"].Logouts.Logins);
        Assert.Equal([true, true, false, false], new[] { first, open, ofBob, LogIn("ann", -2) }.Select(Auth.HasLoggedOut));
    }

    private AuthCaller LogIn(string user, int number) => Auth.WithToken(new AuthCaller(user, Auth.Revision), $"secret{number}.7").Value!;

    private KvError LogOut(AuthCaller caller) => Apply(caller, new InternalRaftRequest { Logout = new LogoutRequest() });

    private KvError Apply(AuthCaller caller, InternalRaftRequest request)
    {
        request.Header = new RequestHeader { User = caller.User, AuthRevision = caller.Revision, Login = caller.Login };
        return _store.Apply(request);
    }
}
