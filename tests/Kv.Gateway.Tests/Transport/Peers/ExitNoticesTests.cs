using Kv.Gateway.Peers;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

public sealed class ExitNoticesTests
{
    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public void The_last_notice_is_found_by_any_of_its_urls()
    {
        var notices = new ExitNotices(_clock);
        notices.TryAdd(ExitNotices.Format(["http://a"], "first"));
        notices.TryAdd(ExitNotices.Format(["http://a", "http://b"], "two\nlines"));
        _clock.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(("two lines", TimeSpan.FromSeconds(5)), notices.Find(["http://c", "http://b"]));
        Assert.Null(notices.Find(["http://c"]));
    }

    [Theory]
    [InlineData(1, 60, true)]                                  // its connections have not ended yet
    [InlineData(1, 0, false)]                                  // it is back
    [InlineData(5, 60, false)]                                 // the notice came from a second process
    public void The_notice_of_a_connected_member_is_kept_only_briefly(int ageSeconds, int connectedSeconds, bool isKept)
    {
        var notices = new ExitNotices(_clock);
        notices.TryAdd(ExitNotices.Format(["http://a"], "reason"));
        _clock.Advance(TimeSpan.FromSeconds(ageSeconds));

        notices.Forget(["http://a"], TimeSpan.FromSeconds(connectedSeconds));

        Assert.Equal(isKept, notices.Find(["http://a"]) is not null);
    }

    [Theory]
    [InlineData("")]
    [InlineData("http://a")]
    [InlineData("http://a\n")]
    [InlineData("\nreason")]
    public void A_text_without_urls_or_reason_is_refused(string text) => Assert.False(new ExitNotices(_clock).TryAdd(text));

    [Fact]
    public void Only_the_latest_notices_are_kept()
    {
        var notices = new ExitNotices(_clock);
        for (var member = 0; member < 100; member++)
        {
            notices.TryAdd(ExitNotices.Format([$"http://m{member}"], "reason"));
        }

        Assert.Null(notices.Find(["http://m0"]));
        Assert.NotNull(notices.Find(["http://m99"]));
    }
}
