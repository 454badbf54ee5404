using System.Buffers;
using Kv.Gateway.Http2;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class DataWriterTests
{
    private const int ArrayBytes = 64 * 1024;

    [Fact]
    public void A_refused_allocation_does_not_return_an_array_twice()
    {
        var writer = new DataWriter();
        writer.Begin(ArrayBytes);
        writer.Write(new byte[ArrayBytes]);

        Assert.ThrowsAny<OutOfMemoryException>(() => writer.GetMemory(int.MaxValue));
        writer.Clear();

        AssertPoolHasNoDuplicate();
    }

    private static void AssertPoolHasNoDuplicate()
    {
        var arrays = Enumerable.Range(0, 4).Select(static _ => ArrayPool<byte>.Shared.Rent(ArrayBytes)).ToList();
        Assert.Equal(arrays.Count, arrays.Distinct().Count());
    }
}
