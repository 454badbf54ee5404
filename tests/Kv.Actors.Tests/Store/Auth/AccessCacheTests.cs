using Kv.Actors.Auth;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Auth;

public sealed class AccessCacheTests
{
    [Fact]
    public void A_user_takes_no_memory_for_the_ranges_of_a_shared_role()
    {
        var state = Enumerable.Range(0, 300).Aggregate(AuthStates.Enabled(), static (state, range) => state.Permit("r", $"p{range}/", $"p{range}0"));
        state = state.AddUser("b").Grant("b", "r").AddRole("own").Permit("own", "p70", "p71").Grant("b", "own");
        state.FindAccess("a", out _);

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(KvError.None, state.FindAccess("b", out var access));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
        Assert.True(access.CanRead("p7/"u8, "p71"u8));         // across the ranges of both roles
        Assert.False(access.CanRead("p7."u8));
        Assert.False(access.CanWrite("p7/"u8));
    }

    [Fact]
    public void The_cache_forgets_users_beyond_its_limit()
    {
        var (cache, state) = (new AccessCache(), AuthStates.Enabled());
        var user = state.Users["a"];
        cache.Add(user, state.Roles);
        Assert.NotNull(cache.Find("a"));

        for (var other = 0; other < AccessCache.MaxWeight; other++)
        {
            cache.Add(user with { Name = $"{other}" }, state.Roles);
        }

        Assert.Null(cache.Find("a"));
    }
}
