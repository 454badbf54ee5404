using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>Sizes the window of writes by their measured delay. It has no clock and no lock. Sizes are estimated work, as in <c>RequestWeight</c>.</summary>
/// <remarks>
/// <para>
/// A write's delay has two parts. Syncs and round trips take the same time however many writes share them, so a slow disk needs a large window. The rest is
/// time behind other writes, which a larger window only makes longer. After each round, the size is scaled so that this rest takes <see cref="Target"/>.
/// </para>
/// <para>
/// The first part is the delay of a write beside which the cluster has applied little else. Other writes can only lower it. Otherwise members would take each
/// other's queues for a slow disk, and enlarge their windows in turn.
/// </para>
/// </remarks>
internal sealed class WindowSize(MonotonicTime created)
{
    /// <summary>A write can wait for the sync in progress and then for its own. The third leaves room to grow.</summary>
    private const int BaseDelays = 3;

    /// <summary>A member may always have this part of the cluster's work in progress, so that other members cannot crowd it out.</summary>
    private const int LeastPart = 8;

    private static readonly TimeSpan _roundTime = TimeSpan.FromMilliseconds(100);

    /// <summary>The work beside which a write has not queued. It exceeds the least windows of five members.</summary>
    private static readonly TimeSpan _littleWork = 6 * Least;

    private TimeSpan _baseDelay = TimeSpan.FromSeconds(1);
    private TimeSpan _lastShortest = TimeSpan.MaxValue, _earlierShortest = TimeSpan.MaxValue;
    private TimeSpan _lastDelay;
    private Round _round = new(created);

    /// <summary>About 700 small writes, or 1.3 MB. Only an overloaded member has less, so that a burst never meets a small window.</summary>
    public static TimeSpan Usual { get; } = TimeSpan.FromMilliseconds(8);

    public static TimeSpan Least { get; } = TimeSpan.FromMilliseconds(0.5);

    public static TimeSpan Target { get; } = TimeSpan.FromMilliseconds(50);

    public TimeSpan Size { get; private set; } = Usual;

    /// <summary>The mean delay at which the size stays the same.</summary>
    public TimeSpan AllowedDelay => Target + (BaseDelays * _baseDelay);

    /// <summary>Makes room for further writes, because those in progress are stuck or lost.</summary>
    public void Widen() => Size += Usual;

    /// <summary>Enlarges a full window while its writes wait only for syncs and round trips. A burst would otherwise need many of those in a row.</summary>
    /// <param name="stalled">The time since a write was last applied.</param>
    public void GrowUnlessQueued(TimeSpan stalled)
    {
        var baseDelay = Min(_baseDelay, _round.Shortest);      // until the first round ends, the former is a guess
        if (Max(stalled, _lastDelay) <= BaseDelays * baseDelay)
        {
            Size *= 4;
        }
    }

    /// <summary>Counts a write that was applied.</summary>
    /// <param name="appliedWork">The work of all members' writes that were applied while it was in progress, including its own.</param>
    /// <param name="isFull">Whether the window has no room.</param>
    public void Record(MonotonicTime started, MonotonicTime now, TimeSpan weight, TimeSpan appliedWork, bool isFull, bool isOverloaded)
    {
        var delay = now.Since(started);
        _lastDelay = delay;
        _round.WasFull |= isFull;
        if (started < _round.Began)
        {
            return;                                            // it has met the previous size
        }

        if (_round.Writes++ == 0)
        {
            _round.FirstEnd = now;
        }

        _round.Weight += weight;
        _round.Delays += delay;
        _round.AppliedWork += appliedWork;
        _round.Shortest = Min(_round.Shortest, delay);
        _round.HasLoneWrite |= appliedWork <= _littleWork || appliedWork.Ticks <= 4 * weight.Ticks;
        var hasEnoughWrites = _round.Weight.Ticks >= Size.Ticks / 2 || now.Since(_round.FirstEnd) >= _roundTime;
        if (hasEnoughWrites && now.Since(_round.Began) >= _roundTime)
        {
            Resize(isOverloaded);
            _round = new Round(now);
        }
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private static TimeSpan Max(TimeSpan first, TimeSpan second) => first > second ? first : second;

    private void Resize(bool isOverloaded)
    {
        // A pause of the process delays a lone write too, but not in three rounds in a row.
        var shortest = Min(_round.Shortest, Min(_lastShortest, _earlierShortest));
        _baseDelay = _round.HasLoneWrite ? shortest : Min(_baseDelay, shortest);
        _earlierShortest = _lastShortest;
        _lastShortest = _round.Shortest;
        var meanDelay = Max(_round.Delays / _round.Writes, TimeSpan.FromTicks(1));
        var factor = Math.Clamp(AllowedDelay / meanDelay, 0.25, _round.WasFull ? 2 : 1);
        var leastPart = _round.AppliedWork / _round.Writes / LeastPart;
        var least = Max(leastPart, isOverloaded ? Least : Usual);
        Size = Max(least, Size * factor);
    }

    private record struct Round(MonotonicTime Began)
    {
        public MonotonicTime FirstEnd { get; set; }

        public long Writes { get; set; }

        public TimeSpan Weight { get; set; }

        public TimeSpan Delays { get; set; }

        public TimeSpan AppliedWork { get; set; }

        public TimeSpan Shortest { get; set; } = TimeSpan.MaxValue;

        public bool WasFull { get; set; }

        public bool HasLoneWrite { get; set; }
    }
}
