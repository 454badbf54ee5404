using Kv.Gateway.Common;
using Kv.Gateway.Tests.Services;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Common;

/// <summary>Tests that concurrent callers share few calls, and that no caller gets a result that is too old.</summary>
public sealed class CachedResultTests
{
    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public async Task Without_a_lifetime_callers_that_arrive_during_a_call_share_the_next_call()
    {
        using var mayEnd = new SemaphoreSlim(0);
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var calls = 0;
        var fresh = new CachedResult<int>(
            () =>
            {
                begun.TrySetResult();
                Assert.True(mayEnd.Wait(ServiceHost.Patience));
                return Task.FromResult(++calls);
            },
            TimeSpan.Zero,
            _clock);
        var first = fresh.GetAsync();
        await begun.Task.WaitAsync(ServiceHost.Patience);
        var others = Enumerable.Range(0, 1000).Select(_ => fresh.GetAsync()).ToList();
        mayEnd.Release(2);
        Assert.Equal(1, await first.WaitAsync(ServiceHost.Patience));
        Assert.All(await Task.WhenAll(others).WaitAsync(ServiceHost.Patience), static result => Assert.Equal(2, result));
    }

    [Fact]
    public async Task With_a_lifetime_callers_share_one_call_and_its_result_until_it_expires()
    {
        var calls = 0;
        var answer = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var recent = new CachedResult<int>(
            () =>
            {
                calls++;
                return answer.Task;
            },
            TimeSpan.FromSeconds(1),
            _clock);
        var waiting = Enumerable.Range(0, 100).Select(_ => recent.GetAsync()).ToList();
        _clock.Advance(TimeSpan.FromMinutes(1));               // a slow call is not repeated
        waiting.Add(recent.GetAsync());
        answer.SetResult(7);
        Assert.All(await Task.WhenAll(waiting).WaitAsync(ServiceHost.Patience), static result => Assert.Equal(7, result));
        _clock.Advance(TimeSpan.FromMilliseconds(999));
        await recent.GetAsync().WaitAsync(ServiceHost.Patience);
        Assert.Equal(1, calls);
        _clock.Advance(TimeSpan.FromMilliseconds(1));
        await recent.GetAsync().WaitAsync(ServiceHost.Patience);
        Assert.Equal(2, calls);
    }

    [Fact]
    public async Task A_failure_reaches_all_callers_that_shared_it_and_is_not_cached()
    {
        var isFirst = true;
        var fresh = new CachedResult<string>(
            () =>
            {
                var fails = isFirst;
                isFirst = false;
                return fails ? throw new InvalidOperationException("no") : Task.FromResult("yes");
            },
            TimeSpan.Zero,
            _clock);
        await Assert.ThrowsAsync<InvalidOperationException>(() => fresh.GetAsync().WaitAsync(ServiceHost.Patience));
        Assert.Equal("yes", await fresh.GetAsync().WaitAsync(ServiceHost.Patience));
    }
}
