using Kv.Actors.Model;
using Kv.Gateway.Http2;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class InputDelayTests
{
    private const int ItemBytes = 100;

    private readonly FakeTimeProvider _clock = new();
    private readonly Queue<(DateTimeOffset Sent, byte[]? Acknowledged)> _socket = new();
    private readonly InputDelay _delay;
    private int _systemCalls, _pings;

    public InputDelayTests() => _delay = new InputDelay(CountUnread, _clock);

    public static TheoryData<int> Seeds => [.. TestSeeds.Of(10, 1000)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_delay_is_never_above_the_age_of_a_request_and_follows_it(int seed)
    {
        var random = new Prng((ulong)seed);
        for (var phase = 0; phase < 20; phase++)
        {
            var arrivals = random.NextInt(4);
            for (var step = random.NextInt(100, 2000); step > 0; step--)
            {
                _clock.Advance(TimeSpan.FromMilliseconds(1));
                Send(arrivals);
                for (var reads = 0; reads < 2 && _socket.Count > 0; reads++)
                {
                    var (age, measured) = Read();
                    Assert.InRange(age - measured, TimeSpan.Zero, 3 * InputDelay.Interval);
                }
            }
        }
    }

    [Theory]
    [InlineData(1, 10)]
    [InlineData(1000, 100)]
    public void A_reader_that_keeps_up_sends_no_ping_and_rarely_asks_the_socket(int pauseMilliseconds, int systemCalls)
    {
        for (var request = 0; request < 1000; request++)
        {
            _clock.Advance(TimeSpan.FromMilliseconds(pauseMilliseconds));
            Send(1);
            Read();
        }

        Assert.Equal(0, _pings);
        Assert.Equal(systemCalls, _systemCalls);
    }

    [Fact]
    public void The_requests_of_a_client_that_was_paused_before_it_could_answer_are_not_delayed()
    {
        Send(100);
        while (_socket.Count > 0)
        {
            _clock.Advance(InputDelay.Interval / 10);
            Read(isAnswered: false);
        }

        _clock.Advance(TimeSpan.FromMinutes(1));

        Assert.True(_pings > 0);
        Assert.Equal(TimeSpan.Zero, _delay.Value);
    }

    [Fact]
    public void The_acknowledgement_of_a_keep_alive_ping_changes_nothing()
    {
        Send(100);
        while (_pings == 0)
        {
            _clock.Advance(InputDelay.Interval);
            Read();
        }

        _clock.Advance(TimeSpan.FromSeconds(1));
        _delay.Acknowledged(new byte[InputDelay.PayloadBytes]);

        Assert.Equal(TimeSpan.FromSeconds(1), _delay.Value);
    }

    private int CountUnread()
    {
        _systemCalls++;
        return _socket.Count * ItemBytes;
    }

    private void Send(int requests)
    {
        for (var i = 0; i < requests; i++)
        {
            _socket.Enqueue((_clock.GetUtcNow(), null));
        }
    }

    private (TimeSpan Age, TimeSpan Measured) Read(bool isAnswered = true)
    {
        var (sent, acknowledged) = _socket.Dequeue();
        var measured = _delay.Value;
        if (acknowledged is not null)
        {
            _delay.Acknowledged(acknowledged);
        }

        _delay.Check(ItemBytes, hasBufferedInput: false);
        var payload = new byte[InputDelay.PayloadBytes];
        if (_delay.TryBeginPing(payload))
        {
            _pings++;
            if (isAnswered)
            {
                _socket.Enqueue((_clock.GetUtcNow(), payload));
            }
        }

        return (_clock.GetUtcNow() - sent, measured);
    }
}
