using Kv.Client.Connections;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Client.Tests.Connections;

/// <summary>Tests the pause of watches and sessions between two attempts, which limits their delay after an outage. No call is made.</summary>
public sealed class RetryPauseTests
{
    [Fact]
    public async Task The_next_attempt_is_within_two_seconds_after_any_number_of_failures()
    {
        var clock = new FakeTimeProvider();
        using var connection = new KvConnection(new KvClientOptions { Endpoints = ["http://127.0.0.1:1"] }, NullLogger.Instance, clock);
        var pauses = Enumerable.Range(1, 1000).Select(failures => connection.PauseAsync(failures, CancellationToken.None)).ToList();
        Assert.DoesNotContain(pauses, static pause => pause.IsCompleted);

        clock.Advance(TimeSpan.FromSeconds(2));

        await Task.WhenAll(pauses).WaitAsync(Eventually.Limit);
    }
}
