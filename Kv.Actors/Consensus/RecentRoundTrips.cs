using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Longest round trip of a member's pings in each second of the last minute.</summary>
/// <remarks>
/// One writer; any thread may read. A slot packs the second and the round trip into one number, so that both are read atomically.
/// <code>
///  Add(200 µs, at 61.2 s)    slot 1: second 61, 200
///  Add(60 ms, at 61.9 s)     slot 1: second 61, 60000
///  Add(100 µs, at 121 s)     slot 1: second 121, 100
/// </code>
/// </remarks>
internal sealed class RecentRoundTrips
{
    private const int Seconds = 60;
    private readonly long[] _slots = new long[Seconds];        // the second in the upper half, microseconds in the lower; 0 for none

    /// <summary>Adds a round trip that has just ended.</summary>
    public void Add(TimeSpan took, MonotonicTime now)
    {
        var second = SecondOf(now);
        ref var slot = ref _slots[second % Seconds];
        Volatile.Write(ref slot, Math.Max(slot, (second << 32) | (uint)Math.Clamp(took.TotalMicroseconds, 1, uint.MaxValue)));
    }

    /// <summary>
    /// Returns the longest of the last minute, and the number of seconds in which one took longer than <paramref name="limit"/>; null for none.
    /// </summary>
    public (TimeSpan Longest, int LateSeconds)? Read(MonotonicTime now, TimeSpan limit)
    {
        var (before, longest, late) = (SecondOf(now) - Seconds, 0L, 0);
        for (var i = 0; i < Seconds; i++)
        {
            var slot = Volatile.Read(ref _slots[i]);
            if ((slot >> 32) <= before)
            {
                continue;
            }

            var microseconds = slot & uint.MaxValue;
            longest = Math.Max(longest, microseconds);
            late += microseconds > limit.TotalMicroseconds ? 1 : 0;
        }

        return longest == 0 ? null : (TimeSpan.FromMicroseconds(longest), late);
    }

    /// <summary>Returns the second, in the 31 bits that a slot has for it.</summary>
    private static long SecondOf(MonotonicTime time) => (time.Nanoseconds / 1_000_000_000) & int.MaxValue;
}
