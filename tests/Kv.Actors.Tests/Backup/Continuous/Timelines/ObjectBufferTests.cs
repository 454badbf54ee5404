using Kv.Actors.ContinuousBackups;
using Kv.Testing.Pools;
using Xunit;

namespace Kv.Actors.Tests.ContinuousBackups;

public sealed class ObjectBufferTests
{
    [Fact]
    public void A_disposed_buffer_has_given_up_its_array_once() => PoolCheck.FailEachRent(static () =>
    {
        var buffer = new ObjectBuffer(1000);
        buffer.Payload.Fill(1);

        buffer.Dispose();
        buffer.Dispose();

        Assert.Throws<ArgumentOutOfRangeException>(() => buffer.Whole);
    });
}
