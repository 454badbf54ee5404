using Kv.Persistence.GarbageCollection;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Persistence.Tests.GarbageCollection;

public class IdleCollectorTests
{
    private const long Many = IdleCollector.LargeStoreKeys;
    private readonly FakeTimeProvider _clock = new();
    private readonly IdleCollector _collector;
    private long _allocated;
    private int _collections = 1, _asked;

    public IdleCollectorTests()
    {
        _collector = new IdleCollector(new IdleCollector.Heap(() => _allocated, () => _collections, Collect), _clock);
        _collector.AfterBatch(Many, writes: 1);               // takes note of the collections so far
        _clock.Advance(IdleCollector.MinInterval);
    }

    [Fact]
    public void Collects_once_for_each_step_of_allocated_bytes()
    {
        _allocated += IdleCollector.StepBytes - 1;
        _collector.AfterBatch(Many, writes: 1);
        Assert.Equal(0, _asked);
        _allocated++;
        _collector.AfterBatch(Many, writes: 1);
        Assert.Equal(1, _asked);
        _clock.Advance(IdleCollector.MinInterval);
        _collector.AfterBatch(Many, writes: 1);
        Assert.Equal(1, _asked);
    }

    [Fact]
    public void Leaves_a_store_under_load_and_a_small_one_alone()
    {
        _allocated += IdleCollector.StepBytes;
        _collector.AfterBatch(Many, writes: IdleCollector.ManyWrites);
        _collector.AfterBatch(Many - 1, writes: 1);
        Assert.Equal(0, _asked);
    }

    [Fact]
    public void Counts_from_the_runtime_s_own_collections()
    {
        _allocated += IdleCollector.StepBytes;
        _collections++;
        _collector.AfterBatch(Many, writes: 1);
        Assert.Equal(0, _asked);
    }

    [Fact]
    public void Does_not_collect_constantly_when_other_code_allocates_heavily()
    {
        for (var i = 0; i < 10; i++)
        {
            _allocated += 100 * IdleCollector.StepBytes;
            _collector.AfterBatch(Many, writes: 1);
            _clock.Advance(IdleCollector.MinInterval / 5);
        }

        Assert.Equal(2, _asked);
    }

    [Theory]
    [InlineData(1000, 1)]
    [InlineData(5000, 0)]
    public void Many_single_writes_count_as_load(int writesInOneSecond, int collections)
    {
        for (var i = 0; i < writesInOneSecond; i++)
        {
            _collector.AfterBatch(Many, writes: 1);
        }

        _clock.Advance(TimeSpan.FromSeconds(1));
        _allocated += IdleCollector.StepBytes;
        _collector.AfterBatch(Many, writes: 1);

        Assert.Equal(collections, _asked);
    }

    private void Collect()
    {
        _collections++;
        _asked++;
    }
}
