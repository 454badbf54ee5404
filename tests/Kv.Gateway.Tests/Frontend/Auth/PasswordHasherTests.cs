using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Gateway.Auth;
using Xunit;

namespace Kv.Gateway.Tests.Auth;

public sealed class PasswordHasherTests
{
    private static AuthLogin Login(string hash) => new(ByteString.CopyFromUtf8(hash), null);

    [Fact]
    public async Task A_hash_matches_only_its_password_and_has_the_format_of_etcd()
    {
        using var passwords = new PasswordHasher(4);
        var hash = await passwords.HashAsync("pässword");
        Assert.StartsWith("$2a$04$", hash, StringComparison.Ordinal);
        var login = Login(hash!);
        for (var twice = 0; twice < 2; twice++)                // from memory the second time
        {
            Assert.True(await passwords.VerifyAsync("pässword", login));
            Assert.False(await passwords.VerifyAsync("password", login));
        }

        Assert.False(await passwords.VerifyAsync("pässword", Login((await passwords.HashAsync("another"))!)));
    }

    /// <summary>Made by etcd 3.5.30 for the password "alice".</summary>
    [Fact]
    public async Task A_hash_made_by_etcd_is_accepted()
    {
        using var passwords = new PasswordHasher(10);
        Assert.True(await passwords.VerifyAsync("alice", Login("$2a$10$Kz9xpWKLWapnfIQCp1KiHOQ9fsFoYfHztEaQ.tRs9PRhvNkPeyzCi")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("$2a$")]
    [InlineData("$2a$99$aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")]
    [InlineData("plain")]
    public async Task A_malformed_hash_matches_no_password(string stored)
    {
        using var passwords = new PasswordHasher(4);
        Assert.False(await passwords.VerifyAsync("", Login(stored)));
        Assert.False(await passwords.VerifyAsync(stored, Login(stored)));
        Assert.False(await passwords.VerifyAsync("", null));
    }

    /// <summary>So many checks would take minutes. They must also stay out of the queue, whose threads hardly run on a busy machine.</summary>
    [Fact]
    public async Task Logins_of_one_user_that_arrive_together_share_the_first_check()
    {
        using var passwords = new PasswordHasher(11);
        var login = Login((await passwords.HashAsync("secret"))!);

        var logins = Enumerable.Range(0, 2 * PasswordHasher.MaxWaiting).Select(_ => passwords.VerifyAsync("secret", login)).ToList();

        Assert.All(await Task.WhenAll(logins).WaitAsync(TimeSpan.FromMinutes(1)), Assert.True);
    }

    [Fact]
    public async Task A_login_shares_neither_a_cancelled_check_nor_that_of_another_password()
    {
        using var passwords = new PasswordHasher(8);
        var login = Login((await passwords.HashAsync("secret"))!);

        var cancelled = passwords.VerifyAsync("secret", login, new CancellationToken(canceled: true));
        var results = await Task.WhenAll(cancelled, passwords.VerifyAsync("secret", login), passwords.VerifyAsync("wrong", login));

        Assert.Equal([null, true, false], results);
    }

    [Fact]
    public async Task Checks_beyond_the_queue_limit_are_refused_at_once()
    {
        using var passwords = new PasswordHasher(12);
        var asked = Enumerable.Range(0, PasswordHasher.MaxWaiting + 64).Select(_ => passwords.VerifyAsync("x", null)).ToList();
        Assert.Contains(asked, static one => one is { IsCompletedSuccessfully: true, Result: null });
        Assert.False(await asked[0]);
    }
}
