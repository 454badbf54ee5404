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

    [Fact]
    public void Reads_wait_for_the_memory_of_earlier_scans_however_many_slots_there_are()
    {
        var account = new MemoryAccount(new MemoryBudget(16 << 20), new ClientLimits());
        var window = new ReadWindow(slots: 96, _clock, account);

        using var huge = window.TryEnter(ReadWindow.SlotWeight, scanBytes: 2 * account.MaxTransitBytes);
        Assert.Null(window.TryEnter(ReadWindow.SlotWeight, scanBytes: 1));

        huge!.EndScan();
        Assert.Equal(0, account.UsedBytes);
        using var next = window.TryEnter(ReadWindow.SlotWeight, scanBytes: 1);
        Assert.NotNull(next);
    }

    [Fact]
    public void While_memory_is_short_idle_processors_start_no_more_reads()
    {
        var account = new MemoryAccount(new MemoryBudget(16 << 20), new ClientLimits());
        var window = new ReadWindow(slots: 96, _clock, account);
        using var sending = window.Enter(ReadWindow.SlotWeight);
        account.AddTransitBytes(account.MaxTransitBytes);
        var idle = TimeSpan.FromMilliseconds(500);

        _clock.Advance(idle);
        window.Check(MonotonicTime.Now(_clock), idle, isCpuBusy: false);

        Assert.False(window.HasRoom(isLarge: true));
    }

    /// <summary>Regression: 64 clients that had stopped reading took their turns one after the other, and the lists of others timed out.</summary>
    [Fact]
    public void Many_stalled_reads_are_passed_quickly_and_leave_the_window_at_its_size()
    {
        var started = _clock.GetTimestamp();
        var step = TimeSpan.FromMilliseconds(20);
        for (var stalled = 0; stalled < 500; stalled++)
        {
            _window.Enter(ReadWindow.SlotWeight);
            while (!HasRoom)
            {
                _clock.Advance(step);
                _window.Check(MonotonicTime.Now(_clock), step, isCpuBusy: false);
            }
        }

        Assert.InRange(_clock.GetElapsedTime(started).TotalMilliseconds, 60, 600);
        _clock.Advance(TimeSpan.FromSeconds(2));
        using var next = _window.Enter(ReadWindow.SlotWeight);
        Assert.False(HasRoom);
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
