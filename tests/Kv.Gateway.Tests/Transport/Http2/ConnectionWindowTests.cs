using Kv.Actors.Model;
using Kv.Gateway.Http2;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class ConnectionWindowTests
{
    private const int Frame = 16_384;

    private readonly ConnectionWindow _window = new();
    private int _credit = Http2ConnectionLimits.ConnectionWindow;

    [Fact]
    public void The_window_shrinks_while_calls_are_refused_and_returns_without_further_data()
    {
        for (var call = 0; call < 1000; call++)
        {
            _window.CountCall(isRefused: call % 2 == 0);
            Send(Frame);
        }

        Assert.InRange(_credit, Frame, ConnectionWindow.SmallBytes);

        for (var second = 0; second < 2; second++)
        {
            _window.Decay();
            _credit += _window.Consume(0);
        }

        Assert.Equal(Http2ConnectionLimits.ConnectionWindow, _credit);
    }

    [Fact]
    public void A_client_that_keeps_to_its_credit_is_never_stopped_or_blamed()
    {
        var random = new Prng(1);
        for (var step = 0; step < 100_000; step++)
        {
            _window.CountCall(isRefused: step / 5000 % 2 == 0);
            Send(random.NextInt(Frame));

            Assert.InRange(_credit, Frame, Http2ConnectionLimits.ConnectionWindow);
        }

        Assert.False(_window.TryReceive(_credit + 1));
    }

    private void Send(int bytes)
    {
        Assert.True(_window.TryReceive(bytes));
        _credit += _window.Consume(bytes) - bytes;
    }
}
