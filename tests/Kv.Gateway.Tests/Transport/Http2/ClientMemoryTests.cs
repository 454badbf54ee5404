using Kv.Gateway.Http2;
using Kv.Testing;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class ClientMemoryTests
{
    private const int Held = 80_000_000;
    private readonly FakeTimeProvider _clock = new();
    private readonly ClientMemory _client;
    private readonly FakeResponseMemory _bounded = new(static () => 1_000_000) { ExcessBytes = 1_000_000 };
    private long _limit = 1_000_000;

    public ClientMemoryTests() => _client = new ClientMemory(new FakeResponseMemory(() => _limit), _clock);

    [Theory]
    [InlineData(300_000, true)]                                // a hundredth of it
    [InlineData(Held / 4, false)]
    public void A_client_must_read_a_share_of_its_pending_data(int takenEach30Seconds, bool isStalled)
    {
        _client.Hold(Held);
        Assert.False(HasStalledAfter(0));
        for (var i = 0; i < 3; i++)
        {
            _client.Take(takenEach30Seconds);
            Assert.Equal(isStalled, HasStalledAfter(31));
        }
    }

    [Fact]
    public void A_client_whose_large_requests_end_has_not_stalled()
    {
        for (var i = 0; i < 100; i++)
        {
            _client.Hold(1_000_000, HeldFor.Request);
            Assert.False(HasStalledAfter(20));
            _client.Hold(-1_000_000, HeldFor.Request);
        }
    }

    /// <summary>A proxy with hundreds of watch streams, each with a token of a kilobyte.</summary>
    [Fact]
    public void Headers_of_open_requests_do_not_count_as_unread_data()
    {
        _client.Hold(Held, HeldFor.Head);
        Assert.False(HasStalledAfter(0));
        Assert.False(HasStalledAfter(3600));
        Assert.True(_client.IsBehind);
        _client.Hold(-Held, HeldFor.Head);
        Assert.False(_client.IsBehind);
    }

    [Fact]
    public void A_stalled_client_is_tolerated_only_while_memory_is_available()
    {
        _limit = long.MaxValue;
        _client.Hold(Held);
        Assert.False(HasStalledAfter(0));
        Assert.False(HasStalledAfter(3600));
        _limit = 1;
        Assert.True(HasStalledAfter(0));
        _client.Hold(-Held);
        Assert.False(HasStalledAfter(3600));
    }

    [Theory]
    [InlineData(10_000, true, false)]
    [InlineData(100_000, false, false)]
    [InlineData(100_000, true, true)]
    public async Task A_slow_reader_of_a_large_response_is_evicted_when_uncounted_memory_has_used_up_the_rest(int held, bool isExhausted, bool isEvicted)
    {
        await using var connection = new DefaultConnectionContext("test");
        var client = new ClientMemory(new FakeResponseMemory(() => _limit) { HasUncountedMemory = isExhausted }, _clock, connection);
        client.Hold(held);
        client.HasStalled();
        Assert.False(client.IsEvicted);

        client.Take(1000);
        client.HasStalled();

        Assert.Equal(isEvicted, client.IsEvicted);
        await Eventually.HoldsAsync(() => connection.ConnectionClosed.IsCancellationRequested == isEvicted);
    }

    [Fact]
    public async Task The_only_large_holder_is_evicted_when_a_small_one_takes_memory()
    {
        await using DefaultConnectionContext first = new("large"), second = new("small");
        var (large, small) = (new ClientMemory(_bounded, _clock, first), new ClientMemory(_bounded, _clock, second));
        large.Hold(Held);
        Assert.False(large.IsEvicted);

        small.Hold(20_000);
        small.Hold(20_000);                                    // before the large holder has released anything

        Assert.Equal((true, false), (large.IsEvicted, small.IsEvicted));
        large.Hold(-Held);
        Assert.Empty(_bounded.LargeHolders);
        await Eventually.HoldsAsync(() => first.ConnectionClosed.IsCancellationRequested);
    }

    [Fact]
    public async Task Among_equal_holders_the_one_that_takes_more_is_evicted()
    {
        await using DefaultConnectionContext first = new("first"), second = new("second");
        var (earlier, later) = (new ClientMemory(_bounded, _clock, first), new ClientMemory(_bounded, _clock, second));
        earlier.Hold(Held);
        later.Hold(Held);

        Assert.Equal((false, true), (earlier.IsEvicted, later.IsEvicted));
        await Eventually.HoldsAsync(() => second.ConnectionClosed.IsCancellationRequested);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_largest_holder_is_evicted_if_a_small_one_keeps_waiting_for_it(bool readsFast)
    {
        await using var connection = new DefaultConnectionContext("large");
        var large = new ClientMemory(_bounded, _clock, connection);
        large.Hold(Held);
        for (var second = 0; second < 3; second++)
        {
            Assert.False(large.IsEvicted);
            Assert.False(new ClientMemory(_bounded, _clock).HasRoomFor(100_000));
            large.Hold(readsFast ? -Held : 0);
            large.Hold(readsFast ? Held : 0);
            large.HasStalled();
        }

        Assert.Equal(!readsFast, large.IsEvicted);
        await Eventually.HoldsAsync(() => connection.ConnectionClosed.IsCancellationRequested != readsFast);
    }

    private bool HasStalledAfter(int seconds)
    {
        _clock.Advance(TimeSpan.FromSeconds(seconds));
        return _client.HasStalled();
    }
}
