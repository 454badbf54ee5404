namespace Kv.Actors.Dispatch;

/// <summary>Tells whether an actor is busy: it computes, and its mailbox is seldom empty.</summary>
/// <remarks>
/// Computing adds to a balance, and half of the time with an empty mailbox is taken off, so an actor that needs less than a third of a processor is not busy.
/// One that is held back has no empty mailbox. If it needs less than a third all the same, it may catch up, or a single burst would leave it behind for good.
/// </remarks>
internal struct ActorLoad
{
    /// <summary>An actor that mostly blocks, and computes for less than this part of its turns, is not busy either.</summary>
    private const int LeastComputingPart = 50;

    private static readonly TimeSpan _busyFrom = TimeSpan.FromMilliseconds(50);

    private long _balanceTicks;
    private long _catchUpTicks;

    /// <summary>Whether it is busy. That ends as soon as its mailbox is empty for twice as long as its last turn has computed.</summary>
    public readonly bool IsBusy => _balanceTicks > _busyFrom.Ticks && _catchUpTicks == 0;

    /// <summary>Notes a turn.</summary>
    /// <param name="computed">Its processor time.</param>
    /// <param name="took">The time from its beginning to its end.</param>
    public void Ran(TimeSpan computed, TimeSpan took)
    {
        _balanceTicks = Math.Max(0, Math.Min(_balanceTicks, _busyFrom.Ticks) + computed.Ticks - (took.Ticks / LeastComputingPart));
        _catchUpTicks = Math.Max(0, _catchUpTicks - computed.Ticks);
    }

    /// <summary>Notes a time in which the actor had nothing to do.</summary>
    public void Idled(TimeSpan time) => _balanceTicks = Math.Max(0, _balanceTicks - (time.Ticks / 2));

    /// <summary>Notes a time in which the actor was held back.</summary>
    /// <param name="time">How long that was.</param>
    /// <param name="arrived">The processor time that the messages need which arrived meanwhile.</param>
    public void Waited(TimeSpan time, TimeSpan arrived) => _catchUpTicks = arrived * 3 < time ? 2 * arrived.Ticks : 0;
}
