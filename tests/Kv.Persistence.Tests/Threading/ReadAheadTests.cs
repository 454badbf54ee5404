using Kv.Persistence.Threading;

namespace Kv.Persistence.Tests.Threading;

public sealed class ReadAheadTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(511)]
    [InlineData(512)]
    [InlineData(513)]
    [InlineData(100_000)]
    public void Items_arrive_in_order(int count) =>
        Assert.Equal(Enumerable.Range(0, count), BackgroundExecutor.Threads.Ahead(Enumerable.Range(0, count)));

    [Fact]
    public void An_exception_arrives_after_the_preceding_items()
    {
        var seen = new List<int>();
        var failure = Assert.Throws<InvalidDataException>(() =>
        {
            foreach (var item in BackgroundExecutor.Threads.Ahead(Failing(700)))
            {
                seen.Add(item);
            }
        });
        Assert.Equal("after 700", failure.Message);
        Assert.Equal(Enumerable.Range(0, 700), seen);
    }

    [Fact]
    public void A_consumer_that_stops_early_may_close_the_source()
    {
        for (var round = 0; round < 200; round++)
        {
            var (closed, late) = (false, false);
            IEnumerable<int> Numbers()
            {
                for (var i = 0; ; i++)
                {
                    late |= Volatile.Read(ref closed);
                    yield return i;
                }
            }

            Assert.Equal(round * 50, BackgroundExecutor.Threads.Ahead(Numbers()).ElementAt(round * 50));
            Volatile.Write(ref closed, true);
            Assert.False(Volatile.Read(ref late), $"round {round}");
        }
    }

    [Fact]
    public void Nothing_is_read_before_the_first_request()
    {
        var asked = false;
        IEnumerable<int> Numbers()
        {
            asked = true;
            yield return 1;
        }

        using var enumerator = BackgroundExecutor.Threads.Ahead(Numbers()).GetEnumerator();
        Assert.False(asked);
        Assert.True(enumerator.MoveNext());
        Assert.True(asked);
    }

    private static IEnumerable<int> Failing(int after)
    {
        for (var i = 0; i < after; i++)
        {
            yield return i;
        }

        throw new InvalidDataException($"after {after}");
    }
}
