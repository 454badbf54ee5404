using Kv.Actors.Mvcc;
using Kv.Actors.Snapshots;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

public sealed class RetainedStatesTests
{
    private const long KeyLimit = 120, ValueLimit = 40;

    private readonly RetainedStates _retained = new();
    private readonly List<string> _evicted = [];
    private MvccStats _store;

    [Fact]
    public void Snapshots_that_share_the_state_of_a_full_store_are_kept()
    {
        Resize(keyBytes: KeyLimit, recordBytes: 1000);
        Open("first");
        Open("second");
        Resize(keyBytes: 2 * KeyLimit, recordBytes: 2000);
        Assert.Empty(_evicted);
    }

    [Fact]
    public void A_snapshot_outlives_any_compaction_and_is_evicted_when_the_store_has_grown_again()
    {
        Resize(keyBytes: KeyLimit, recordBytes: 1000);
        Open("stalled");
        Resize(keyBytes: 0, recordBytes: 0);
        Resize(keyBytes: KeyLimit / 4, recordBytes: 500);
        Assert.Empty(_evicted);

        Resize(keyBytes: (KeyLimit / 4) + 1, recordBytes: 500);
        Assert.Equal(["stalled"], _evicted);
    }

    [Fact]
    public void A_small_snapshot_counts_only_its_own_size_however_much_is_compacted_later()
    {
        Resize(keyBytes: KeyLimit / 4, recordBytes: 1000);
        Open("small");
        for (var round = 0; round < 10; round++)
        {
            Resize(keyBytes: 0, recordBytes: 0);
            Resize(keyBytes: KeyLimit, recordBytes: 1000);
        }

        Assert.Empty(_evicted);
    }

    [Fact]
    public void Snapshots_of_few_large_values_are_evicted_oldest_first()
    {
        foreach (var name in (string[])["a", "b", "c", "d", "e", "f"])
        {
            Resize(keyBytes: 1, recordBytes: 1000);
            Open(name);
            Resize(keyBytes: 0, recordBytes: 0);
        }

        Assert.Equal(["a", "b"], _evicted);
    }

    [Fact]
    public void A_closed_snapshot_leaves_its_room_to_others()
    {
        Resize(keyBytes: KeyLimit, recordBytes: 1000);
        Open("open");
        Open("closed").Dispose();
        Resize(keyBytes: 0, recordBytes: 0);
        Assert.Empty(_evicted);
    }

    [Fact]
    public void A_snapshot_that_is_evicted_while_it_is_opened_is_released_afterwards()
    {
        Resize(keyBytes: 2 * KeyLimit, recordBytes: 1000);
        using var state = _retained.Add(_store);
        Resize(keyBytes: 0, recordBytes: 0);
        state.OnEvicted(() => _evicted.Add("opening"));
        Assert.Equal(["opening"], _evicted);
    }

    private RetainedStates.State Open(string name)
    {
        var state = _retained.Add(_store);
        state.OnEvicted(() => _evicted.Add(name));
        return state;
    }

    private void Resize(long keyBytes, long recordBytes)
    {
        var next = new MvccStats(Keys: 0, Records: 0, recordBytes) { KeyMemoryBytes = keyBytes };
        _retained.Changed(_store, next, KeyLimit, ValueLimit);
        _store = next;
    }
}
