using Kv.Actors.Model;
using Kv.Gateway.Tls;
using Xunit;

namespace Kv.Gateway.Tests.Tls;

public sealed class TlsBuffersTests : IDisposable
{
    private readonly MemoryAccount _account = new(new MemoryBudget(192 << 20), new ClientLimits());
    private readonly TlsBuffers _buffers;

    public TlsBuffersTests() => _buffers = new TlsBuffers(new ClientAccount(_account, "client"));

    public void Dispose() => _buffers.Dispose();

    [Fact]
    public void Small_requests_and_responses_cost_nothing()
    {
        for (var i = 0; i < 100; i++)
        {
            _buffers.Received(1400);
            _buffers.Sent(1400);
        }

        Assert.Equal(0, _account.UsedBytes);
    }

    [Fact]
    public void A_record_that_arrives_in_pieces_is_charged()
    {
        _buffers.Received(1400);
        _buffers.Received(1400);
        Assert.Equal(MemoryCost.TlsBuffer.Bytes, _account.UsedBytes);
    }

    [Fact]
    public void Each_buffer_is_charged_once_until_the_connection_ends()
    {
        for (var i = 0; i < 3; i++)
        {
            _buffers.Received(16_000);
            _buffers.Sent(16_000);
        }

        Assert.Equal(2 * MemoryCost.TlsBuffer.Bytes, _account.UsedBytes);
        _buffers.Dispose();
        _buffers.Sent(16_000);
        Assert.Equal(0, _account.UsedBytes);
    }
}
