using Kv.Actors.Adapters.Shared;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Shared;

/// <summary>Tests the bounded queue between a change feed and an actor.</summary>
public sealed class ChangedKeysTests
{
    private readonly ChangedKeys _keys;
    private int _wakeUps;

    public ChangedKeysTests() => _keys = new ChangedKeys(capacity: 2, () => _wakeUps++);

    [Fact]
    public void Repeated_changes_take_one_slot_and_wake_the_consumer_once()
    {
        for (var i = 0; i < 100; i++)
        {
            _keys.Add([2]);
            _keys.Add([1]);
        }

        Assert.Equal(1, _wakeUps);
        Assert.Equal([[1], [2]], _keys.Take());
        _keys.Add([1]);
        Assert.Equal(2, _wakeUps);
    }

    [Fact]
    public void An_overflow_asks_for_one_scan()
    {
        for (byte key = 0; key < 100; key++)
        {
            _keys.Add([key]);
        }

        Assert.Equal(1, _wakeUps);
        Assert.Null(_keys.Take());
        Assert.Empty(_keys.Take()!);
    }
}
