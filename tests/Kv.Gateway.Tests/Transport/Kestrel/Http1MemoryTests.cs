using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Http2;
using Kv.Gateway.Tests.Services;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Kestrel;

public sealed class Http1MemoryTests : IConnectionHeartbeatFeature
{
    private readonly FakeTimeProvider _clock = new();
    private Action? _beat;

    [Fact]
    public async Task A_client_that_reads_nothing_of_a_long_answer_while_memory_is_short_is_disconnected()
    {
        await using var connection = new DefaultConnectionContext("test");
        connection.Features.Set<IConnectionHeartbeatFeature>(this);
        ClientMemory.Of(connection, new FakeResponseMemory(static () => 500_000), _clock).CloseOnStall().Hold(1_000_000);
        _beat!();
        _clock.Advance(TimeSpan.FromSeconds(29));
        _beat();
        Assert.False(connection.ConnectionClosed.IsCancellationRequested);
        _clock.Advance(TimeSpan.FromSeconds(2));
        _beat();
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(ServiceHost.Patience, connection.ConnectionClosed));
    }

    void IConnectionHeartbeatFeature.OnHeartbeat(Action<object> action, object state) => _beat += () => action(state);
}
