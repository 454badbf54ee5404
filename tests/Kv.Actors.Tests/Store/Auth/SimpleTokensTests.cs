using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;
using static Kv.Actors.Tests.Auth.AuthStates;

namespace Kv.Actors.Tests.Auth;

public sealed class SimpleTokensTests
{
    private readonly SimpleTokens _tokens = new(TimeSpan.FromSeconds(300));

    private static MonotonicTime At(double seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));

    [Fact]
    public void Each_use_extends_the_life_of_a_token()
    {
        var state = Enabled();
        _tokens.Add(SimpleTokens.Hide("x"), 1, state.Users["a"], At(0));
        Assert.Equal("a", _tokens.FindUser("x.1", state, At(299)));
        Assert.Equal("a", _tokens.FindUser("x.1", state, At(598)));
        Assert.Null(_tokens.FindUser("x.1", state, At(899)));
        Assert.Null(_tokens.FindUser("x.1", state, At(0)));
        Assert.Null(_tokens.FindUser("x.2", state, At(0)));
    }

    [Fact]
    public void A_token_ends_with_its_user_its_password_or_auth_itself()
    {
        var state = Enabled();
        AuthState[] later =
        [
            AuthChanges.Apply(state, new AuthUserDeleteRequest { Name = "a" }).Value!,
            AuthChanges.Apply(state, new AuthUserDeleteRequest { Name = "a" }).Value!.AddUser("a"),
            AuthChanges.Apply(state, new AuthUserChangePasswordRequest { Name = "a" }).Value!,
            AuthChanges.Enable(AuthChanges.Disable(state).Value!).Value!,
        ];
        Assert.All(later, changed =>
        {
            _tokens.Add(SimpleTokens.Hide("x"), 1, state.Users["a"], At(0));
            Assert.Null(_tokens.FindUser("x.1", changed, At(1)));
        });
        _tokens.Add(SimpleTokens.Hide("x"), 1, state.Users["a"], At(0));
        Assert.Equal("a", _tokens.FindUser("x.1", state.Permit("r", "k").AddUser("b").AddRole("s").Grant("a", "s"), At(1)));
    }

    [Theory]
    [InlineData("AbCdEfGhIjKlMnOp.1234", 1234UL)]
    [InlineData("x.18446744073709551615", ulong.MaxValue)]
    [InlineData("x.18446744073709551616", 0UL)]
    [InlineData("x.-1", 0UL)]
    [InlineData("x.1.2", 0UL)]
    [InlineData(".7", 0UL)]
    [InlineData("x", 0UL)]
    [InlineData("", 0UL)]
    [InlineData("12345678901234567890123456789012345678901234567890123456789012345.7", 0UL)]
    public void The_index_of_a_token_is_parsed_from_untrusted_input(string token, ulong index) => Assert.Equal(index, SimpleTokens.IndexOf(token));

    [Fact]
    public void Repeated_logins_evict_only_the_oldest_tokens_of_that_user()
    {
        var state = Enabled();
        _tokens.Add(SimpleTokens.Hide("x"), 1, state.Users["root"], At(0));
        for (var i = 2; i <= SimpleTokens.MaxOfUser + 2; i++)
        {
            _tokens.Add(SimpleTokens.Hide("x"), (ulong)i, state.Users["a"], At(0));
        }

        Assert.Equal(SimpleTokens.MaxOfUser + 1, _tokens.Count);
        Assert.Equal(
            ("root", null, "a"), (_tokens.FindUser("x.1", state, At(0)), _tokens.FindUser("x.2", state, At(0)), _tokens.FindUser("x.3", state, At(0))));
    }

    [Fact]
    public void Expired_tokens_do_not_pile_up()
    {
        var state = Enabled();
        for (var i = 0; i < 100_000; i++)
        {
            _tokens.Add(SimpleTokens.Hide("x"), (ulong)i, state.Users["a"], At(i));
        }

        Assert.InRange(_tokens.Count, 300, 2048);
    }
}
