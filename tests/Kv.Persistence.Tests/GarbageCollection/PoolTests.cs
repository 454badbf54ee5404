using Kv.Persistence.GarbageCollection;
using Kv.Testing.Pools;

namespace Kv.Persistence.Tests.GarbageCollection;

/// <summary>Plants each fault that the tests' pools must find.</summary>
public sealed class PoolTests
{
    [Fact]
    public void A_second_return_is_rejected() => AssertFound("returned twice", static () =>
    {
        var array = Pool.Rent<byte>(100);
        Pool.Return(array);
        Pool.Return(array);
    });

    [Fact]
    public void A_write_after_the_return_is_found() => AssertFound("written after its return", static () =>
    {
        var array = Pool.Rent<long>(100);
        Pool.Return(array);
        array[7] = 1;
    });

    [Fact]
    public void A_leak_after_a_failed_rent_is_found() => AssertFound("with rent 2 failing. The first: An array of 128 Byte was not returned", static () =>
    {
        var first = Pool.Rent<byte>(100);
        Pool.Blocks.Rent().Dispose();
        Pool.Return(first);
    });

    [Fact]
    public void A_returned_array_is_overwritten()
    {
        new PoolCheck().Enter();
        var array = Pool.Rent<byte>(100);
        array.AsSpan().Fill(1);

        Pool.Return(array);

        Assert.DoesNotContain((byte)1, array);
    }

    [Fact]
    public void Each_rent_fails_once()
    {
        List<int> completed = [];

        var rents = PoolCheck.FailEachRent(() =>
        {
            completed.Add(0);
            for (; completed[^1] < 3; completed[^1]++)
            {
                Pool.Return(Pool.Rent<string>(10));
            }
        });

        Assert.Equal(3, rents);
        Assert.Equal([0, 1, 2, 3], completed);
    }

    private static void AssertFound(string fault, Action use)
    {
        var failure = Assert.Throws<InvalidOperationException>(() => PoolCheck.FailEachRent(use));
        Assert.Contains(fault, failure.Message, StringComparison.Ordinal);
    }
}
