using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Http2;

/// <summary>Counts the <see cref="ResponseMemory"/> that one connection holds, and tells whether its client reads its answers.</summary>
/// <remarks>A feature of the connection, and so of its requests. Thread-safe, but for <see cref="HasStalled"/>, which one timer asks.</remarks>
/// <param name="all">What all connections hold.</param>
/// <param name="clock">Its timestamps are the time.</param>
internal sealed class ClientMemory(ResponseMemory all, TimeProvider clock)
{
    /// <summary>A client has to take at least one part in so many of what it holds within <see cref="ResponseMemory.MaxStall"/>.</summary>
    private const int LeastPart = 8;

    private long _held;
    private long _heads;                                       // part of _held that the client cannot reduce by reading
    private long _taken;                                       // bytes of answers that had to wait, and of requests that ended
    private long _takenBefore;                                 // _taken when the client had last read enough, or held little
    private long? _progressed;                                 // timestamp of that moment; null while the client holds little

    /// <summary>Why a connection is given up when <see cref="HasStalled"/> says so.</summary>
    public static ConnectionAbortedException Stall => new($"next to nothing was read for {ResponseMemory.MaxStall.TotalSeconds:0} s while memory is short");

    /// <summary>Whether the client has left so much unread, or unfinished, that further answers have to wait.</summary>
    public bool IsBehind => !HasRoomFor(0);

    /// <summary>Whether an answer may be held for the client that takes so many bytes.</summary>
    public bool HasRoomFor(long bytes) => Volatile.Read(ref _held) + bytes <= ResponseMemory.Share || !all.IsFull;

    /// <summary>Waits until the client is no longer behind, or has gone, but not for long.</summary>
    /// <returns>Whether it may have its answer now.</returns>
    public Task<bool> WaitAsync(CancellationToken gone) => ResponseMemory.WaitAsync(() => IsBehind && !gone.IsCancellationRequested, clock);

    /// <summary>Counts memory that answers hold, or, when negative, hold no longer.</summary>
    public void Hold(long bytes)
    {
        Interlocked.Add(ref _held, bytes);
        all.Hold(bytes);
    }

    /// <summary>Counts memory that requests hold, or, when negative, hold no longer: a client whose requests end is no stalled one, though it has little to read.</summary>
    public void HoldRequest(long bytes)
    {
        Hold(bytes);
        if (bytes < 0)
        {
            Take(-bytes);
        }
    }

    /// <summary>Counts the head of an open request, or, when negative, of one that ended. A stream may be open for days: its head says nothing about who reads.</summary>
    public void HoldHead(long bytes)
    {
        Interlocked.Add(ref _heads, bytes);
        Hold(bytes);
    }

    /// <summary>Counts bytes of answers that the client has taken after a wait. Those that it did not want any more are no progress.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _taken, bytes);

    /// <summary>Whether memory is short and the client has long taken next to nothing of the much that it holds. To be asked about once a second.</summary>
    public bool HasStalled()
    {
        var (held, taken) = (Volatile.Read(ref _held) - Volatile.Read(ref _heads), Volatile.Read(ref _taken));
        if (held <= ResponseMemory.Share)
        {
            _progressed = null;
            return false;
        }

        if (_progressed is not { } progressed || taken - _takenBefore >= Math.Max(ResponseMemory.Share, held / LeastPart))
        {
            (_takenBefore, _progressed) = (taken, clock.GetTimestamp());
            return false;
        }

        return all.IsFull && clock.GetElapsedTime(progressed) > ResponseMemory.MaxStall;
    }
}
