namespace Kv.Actors.Peers;

/// <summary>Drops repeated forwards of one member's proposals. Raft tolerates a repeated append, but a repeated proposal would be a second write.</summary>
/// <remarks>
/// A member numbers its forwarded proposals, starting at 1 in each incarnation. They arrive in order, so only the highest number is remembered. A proposal that
/// arrives out of order is refused, which is equivalent to losing it.
/// <code>
///  incarnation 7 number 1   accepted     incarnation 7 number 1   refused
///  incarnation 7 number 2   accepted     incarnation 9 number 1   accepted: it was restarted
///                                        incarnation 7 number 3   refused: that incarnation is over
/// </code>
/// </remarks>
internal sealed class ForwardDeduplicator
{
    private const int Remembered = 16;
    private readonly Queue<ulong> _over = new();
    private ulong _incarnation;
    private ulong _highest;

    /// <summary>Whether a forward is new.</summary>
    public bool IsNew(ulong incarnation, ulong number)
    {
        if (incarnation != _incarnation)
        {
            if (_over.Contains(incarnation))
            {
                return false;
            }

            if (_incarnation != 0)
            {
                _over.Enqueue(_incarnation);
                if (_over.Count > Remembered)
                {
                    _over.Dequeue();
                }
            }

            (_incarnation, _highest) = (incarnation, 0);
        }

        if (number <= _highest)
        {
            return false;
        }

        _highest = number;
        return true;
    }
}
