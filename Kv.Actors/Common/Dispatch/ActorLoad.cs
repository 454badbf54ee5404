namespace Kv.Actors.Dispatch;

/// <summary>Tells whether an actor is busy: it computes, and its mailbox is seldom empty.</summary>
/// <remarks>
/// CPU time adds to a balance, and half of the time with an empty mailbox is subtracted. An actor that needs less than a third of a processor is
/// therefore not busy. A throttled actor never has an empty mailbox. If its new messages need less than a third of a processor, it may clear
/// its backlog; otherwise a single burst would leave it throttled forever.
/// </remarks>
internal struct ActorLoad
{
    /// <summary>An actor that computes for less than 1/50 of its turns mostly blocks, and is not busy.</summary>
    private const int LeastComputingPart = 50;

    private static readonly TimeSpan _busyFrom = TimeSpan.FromMilliseconds(50);

    private long _balanceTicks;
    private long _catchUpTicks;

    /// <summary>Whether the actor is busy. This ends once its mailbox has been empty for twice the CPU time of its last turn.</summary>
    public readonly bool IsBusy => _balanceTicks > _busyFrom.Ticks && _catchUpTicks == 0;

    /// <summary>Records a turn.</summary>
    /// <param name="computed">Its processor time.</param>
    /// <param name="took">The time from its beginning to its end.</param>
    public void Ran(TimeSpan computed, TimeSpan took)
    {
        _balanceTicks = Math.Max(0, Math.Min(_balanceTicks, _busyFrom.Ticks) + computed.Ticks - (took.Ticks / LeastComputingPart));
        _catchUpTicks = Math.Max(0, _catchUpTicks - computed.Ticks);
    }

    /// <summary>Records a period with an empty mailbox.</summary>
    public void Idled(TimeSpan time) => _balanceTicks = Math.Max(0, _balanceTicks - (time.Ticks / 2));

    /// <summary>Records a period in which the actor was throttled.</summary>
    /// <param name="time">The length of the period.</param>
    /// <param name="arrived">The estimated CPU time of the messages that arrived in that period.</param>
    public void Waited(TimeSpan time, TimeSpan arrived) => _catchUpTicks = arrived * 3 < time ? 2 * arrived.Ticks : 0;
}
