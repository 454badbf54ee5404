using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>Numbers the forwards of one incarnation in ascending order, whichever member they go to. Thread-safe.</summary>
/// <param name="incarnation">This incarnation of the member.</param>
internal sealed class ForwardSequence(Incarnation incarnation)
{
    private ulong _last;

    /// <summary>The incarnation that sends the forwards.</summary>
    public Incarnation Incarnation { get; } = incarnation;

    /// <summary>Returns the next number.</summary>
    public ulong Next() => Interlocked.Increment(ref _last);
}
