using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>Measures how long an extension's thread has been blocked and how much it has allocated, by queuing a probe on that thread.</summary>
internal sealed class ExtensionThread
{
    /// <summary>The time that a probe may be pending before the thread counts as blocked.</summary>
    private static readonly TimeSpan _warnAfter = TimeSpan.FromSeconds(10);

    private long _blockedTicks;
    private long _allocatedBytes;
    private volatile bool _waits;
    private MonotonicTime _askedAt;
    private TimeSpan _nextWarning = _warnAfter;

    /// <summary>The age of the pending probe; zero if there is none.</summary>
    public TimeSpan Blocked => new(Interlocked.Read(ref _blockedTicks));

    /// <summary>Bytes allocated since the thread started, as of the last probe.</summary>
    public long AllocatedBytes => Interlocked.Read(ref _allocatedBytes);

    /// <summary>Checks whether the last probe has run.</summary>
    /// <returns>How long the thread has been blocked, if another warning is due: after 10 s, 20 s, 40 s and so on.</returns>
    public TimeSpan? Check(MonotonicTime now)
    {
        var blocked = _waits ? now.Since(_askedAt) : TimeSpan.Zero;
        Interlocked.Exchange(ref _blockedTicks, blocked.Ticks);
        if (blocked < _nextWarning)
        {
            _nextWarning = _waits ? _nextWarning : _warnAfter;
            return null;
        }

        _nextWarning *= 2;
        return blocked;
    }

    /// <summary>Starts a probe unless one is pending.</summary>
    /// <returns>The probe, to be run on the thread; null if one is already pending.</returns>
    public Action? TryAsk(MonotonicTime now)
    {
        if (_waits)
        {
            return null;
        }

        (_waits, _askedAt) = (true, now);
        return Answer;
    }

    private void Answer()
    {
        Interlocked.Exchange(ref _allocatedBytes, GC.GetAllocatedBytesForCurrentThread());
        _waits = false;
    }
}
