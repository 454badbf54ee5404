namespace Kv.Actors.Peers;

/// <summary>Drops repeated forwards of one member's proposals. Raft tolerates a repeated append, but a repeated proposal would be a second write.</summary>
/// <remarks>
/// A member numbers its forwarded proposals, starting at 1 in each incarnation. They arrive in order, so only the highest number is remembered. A proposal that
/// arrives out of order is refused, which is equivalent to losing it. An earlier incarnation may return after a copy has replaced it.
/// <code>
///  incarnation 7 number 1   accepted     incarnation 9 number 1   accepted
///  incarnation 7 number 2   accepted     incarnation 7 number 2   refused
///  incarnation 7 number 1   refused      incarnation 7 number 3   accepted
/// </code>
/// </remarks>
internal sealed class ForwardDeduplicator
{
    private const int Remembered = 16;
    private readonly List<(ulong Incarnation, ulong Highest)> _others = [];
    private ulong _incarnation;
    private ulong _highest;

    /// <summary>Whether a forward is new.</summary>
    public bool IsNew(ulong incarnation, ulong number)
    {
        if (incarnation != _incarnation)
        {
            SwitchTo(incarnation);
        }

        if (number <= _highest)
        {
            return false;
        }

        _highest = number;
        return true;
    }

    private void SwitchTo(ulong incarnation)
    {
        var known = _others.Find(other => other.Incarnation == incarnation);
        _others.Remove(known);
        _others.Add((_incarnation, _highest));
        if (_others.Count > Remembered)
        {
            _others.RemoveAt(0);
        }

        (_incarnation, _highest) = (incarnation, known.Highest);
    }
}
