using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class RequestMemoryTests
{
    private readonly RequestMemory _memory = new();

    [Fact]
    public void Memory_of_several_threads_never_overlaps()
    {
        const int Threads = 4, Each = 2000;
        var reserved = new Memory<byte>[Threads][];
        Parallel.For(0, Threads, new ParallelOptions { MaxDegreeOfParallelism = Threads }, thread =>
        {
            var random = new Random(thread);
            reserved[thread] = new Memory<byte>[Each];
            for (var i = 0; i < Each; i++)
            {
                reserved[thread][i] = _memory.Reserve(random.Next(1, 3000));
                reserved[thread][i].Span.Fill((byte)(thread + 1));
            }
        });

        for (var thread = 0; thread < Threads; thread++)
        {
            Assert.All(reserved[thread], part => Assert.Equal(-1, part.Span.IndexOfAnyExcept((byte)(thread + 1))));
        }
    }

    [Fact]
    public void Parts_of_one_array_are_found_at_their_offsets()
    {
        _memory.Reserve(100);
        var part = _memory.Reserve(1000);
        part.Span[7] = 42;
        Assert.True(RequestMemory.TryFind(part[7..], out var place));
        Assert.Equal((107L, 993), (place.Offset, place.Length));
        Assert.Equal(42, ((byte[])place.Holder)[place.Offset]);
        Assert.False(RequestMemory.TryFind(new byte[1000], out _));
    }

    [Fact]
    public void A_large_request_gets_an_array_of_its_own()
    {
        Assert.True(RequestMemory.TryFind(_memory.Reserve(ValueSegments.LargeValueBytes), out var place));
        Assert.Equal(ValueSegments.LargeValueBytes, ((byte[])place.Holder).Length);
    }
}
