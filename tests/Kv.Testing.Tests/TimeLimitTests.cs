using Xunit;
using Xunit.Sdk;

namespace Kv.Testing.Tests;

public sealed class TimeLimitTests
{
    [Theory]
    [InlineData(1, 5)]
    [InlineData(9, 1, 1)]
    [InlineData(1, 9, 1)]
    public async Task One_slow_sample_of_three_passes(params int[] seconds) => Assert.Empty(await CheckAsync(new TimeLimit(seconds: 5), seconds));

    [Theory]
    [InlineData(9, 9, 1)]
    [InlineData(9, 1, 9)]
    [InlineData(1, 9, 9)]
    public Task Two_slow_samples_of_three_fail(params int[] seconds) => Assert.ThrowsAsync<TrueException>(() => CheckAsync(new TimeLimit(seconds: 5), seconds));

    [Fact]
    public Task One_slow_sample_fails_if_the_maximum_is_checked() =>
        Assert.ThrowsAsync<TrueException>(() => CheckAsync(new TimeLimit(seconds: 5, checksMaximum: true), [1, 9, 1]));

    /// <summary>Returns the samples that were not taken.</summary>
    private static async Task<Queue<int>> CheckAsync(TimeLimit limit, int[] seconds)
    {
        var samples = new Queue<int>(seconds);
        await limit.CheckAsync("a case", () => Task.FromResult(TimeSpan.FromSeconds(samples.Dequeue())));
        return samples;
    }
}
