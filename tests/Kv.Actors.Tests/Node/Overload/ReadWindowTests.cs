using Kv.Actors.Model;
using Kv.Actors.Overload;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Overload;

public sealed class ReadWindowTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly ReadWindow _window;

    public ReadWindowTests() => _window = new ReadWindow(slots: 1, _clock);

    private bool HasRoom => _window.HasRoom(isLarge: true);

    [Fact]
    public void A_read_takes_a_whole_slot_until_its_size_is_known()
    {
        using var first = _window.Enter(ReadWindow.SlotWeight);
        Assert.False(HasRoom);

        first.Resize(ReadWindow.SlotWeight / 2);
        Assert.True(HasRoom);

        using var second = _window.Enter(ReadWindow.SlotWeight);
        second.Resize(100 * ReadWindow.SlotWeight);
        first.Dispose();
        Assert.False(HasRoom);

        second.Dispose();
        Assert.Equal(0, _window.Count);
    }

    [Theory]
    [InlineData(false, 1, 60)]
    [InlineData(true, 1, 1020)]
    [InlineData(true, 10, 5140)]
    public void A_read_that_does_not_end_gives_its_room_up_once(bool isCpuBusy, int slotWeights, int milliseconds)
    {
        using var stalled = _window.Enter(ReadWindow.SlotWeight);
        stalled.Resize(slotWeights * ReadWindow.SlotWeight);
        var started = _clock.GetTimestamp();
        var step = TimeSpan.FromMilliseconds(20);
        while (!HasRoom)
        {
            _clock.Advance(step);
            _window.Check(MonotonicTime.Now(_clock), step, isCpuBusy);
        }

        Assert.Equal(milliseconds, _clock.GetElapsedTime(started).TotalMilliseconds);
        using var next = _window.Enter(ReadWindow.SlotWeight);
        stalled.Dispose();
        Assert.False(HasRoom);
    }
}
