namespace Kv.Actors.Model;

/// <summary>Identifies one run of a member's process, so that a late response to an earlier run is not mistaken for a response to this run.</summary>
/// <remarks>
/// The start's wall-clock milliseconds, or more where the clock was set back: each run has a higher number than the one before. Request ids are
/// counted up from <see cref="RequestIdBase"/>, a million for each millisecond: more than a run can send, so no two runs use the same id.
/// </remarks>
/// <param name="Value">Milliseconds since 1970, never 0.</param>
public readonly record struct Incarnation(ulong Value)
{
    private const int RequestBits = 20;

    /// <summary>Creates the number of a run that begins now by <paramref name="clock"/>.</summary>
    public static Incarnation From(TimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(clock);
        return new((ulong)Math.Max(1, clock.GetUtcNow().ToUnixTimeMilliseconds()));
    }

    /// <summary>Request ids of this run count up from here.</summary>
    public ulong RequestIdBase => Value << RequestBits;
}
