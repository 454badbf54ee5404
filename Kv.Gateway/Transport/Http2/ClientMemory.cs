using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Http2;

/// <summary>Accounts for the <see cref="ResponseMemory"/> that one connection holds, and detects clients that do not read their responses.</summary>
/// <remarks>A feature of the connection, and so of its requests. Thread-safe, except for <see cref="HasStalled"/>, which only one timer may call.</remarks>
/// <param name="all">The total over all connections.</param>
/// <param name="connection">Closed if it takes memory beyond <see cref="ResponseMemory.Excess"/>.</param>
internal sealed class ClientMemory(ResponseMemory all, TimeProvider clock, ConnectionContext? connection = null)
{
    /// <summary>Within <see cref="ResponseMemory.MaxStall"/>, a client must read at least the bytes it holds divided by this number.</summary>
    private const int LeastPart = 8;

    /// <summary>The bytes that a connection may hold even beyond <see cref="ResponseMemory.Excess"/>.</summary>
    private const int LeastShare = 32 * 1024;

    /// <summary>The same beyond one and a half times the excess, which thousands of connections reach within their shares.</summary>
    private const int LastShare = 8 * 1024;

    private bool _isEvicted;
    private long _takenAtCheck = -1;                           // _taken at the previous check, if memory was very short then
    private long _held;
    private long _heads;                                       // part of _held that the client cannot reduce by reading
    private long _backlog;                                     // part of _held without uploads, running requests and queued input
    private long _uploads;                                     // part of _held for admitted uploads
    private long _running;                                     // part of _held for other requests that are complete
    private long _taken;                                       // bytes of delayed responses that were read, and of requests that ended
    private long _takenBefore;                                 // _taken when the client had last read enough, or held little
    private long? _progressed;                                 // timestamp of that moment; null while the client holds little

    /// <summary>The reason for aborting a connection when <see cref="HasStalled"/> is true.</summary>
    public static ConnectionAbortedException Stall =>
        new($"the client read almost nothing for {ResponseMemory.MaxStall.TotalSeconds:0} s while memory is short");

    /// <summary>Whether the client has so much unread or unfinished data that further responses must wait.</summary>
    /// <remarks>Requests in progress do not count, because they would wait for their own memory.</remarks>
    public bool IsBehind => !MayHold(Volatile.Read(ref _backlog));

    /// <summary>Whether the client's next requests should not be read until some of its running requests have ended.</summary>
    public bool IsBusy => Volatile.Read(ref _running) > LeastShare && !HasRoomFor(0) && !IsBehind;

    /// <summary>The present limit of all connections together.</summary>
    public long SharedLimit => all.Limit;

    /// <inheritdoc cref="ResponseMemory.Excess"/>
    public long SharedExcess => all.Excess;

    public bool HasUploads => Volatile.Read(ref _uploads) > 0;

    /// <summary>Whether the other connections hold half of <see cref="ResponseMemory.Excess"/> beyond the limit.</summary>
    public bool IsVeryShort => all.AboveLimit - Volatile.Read(ref _held) >= all.Excess / 2;

    /// <summary>Whether the connection is about to be closed. On a busy member that takes a moment, in which nothing more should be buffered.</summary>
    public bool IsEvicted => Volatile.Read(ref _isEvicted);

    /// <summary>Returns the feature of a connection, and adds it if there is none.</summary>
    public static ClientMemory Of(ConnectionContext connection, ResponseMemory all, TimeProvider clock)
    {
        var memory = connection.Features.Get<ClientMemory>() ?? new ClientMemory(all, clock, connection);
        connection.Features.Set(memory);
        return memory;
    }

    /// <summary>Whether a response of this size may be held for the client.</summary>
    public bool HasRoomFor(long bytes) => MayHold(Volatile.Read(ref _held) + bytes);

    /// <summary>Waits until the client is no longer behind or has disconnected, for at most <see cref="ResponseMemory.WaitTimeout"/>.</summary>
    /// <returns>False if the wait timed out.</returns>
    public Task<bool> WaitAsync(CancellationToken gone) => ResponseMemory.WaitAsync(() => IsBehind && !gone.IsCancellationRequested, clock);

    /// <summary>Waits in the same way until <see cref="HasRoomFor"/> is true.</summary>
    public Task<bool> WaitForRoomAsync(long bytes, CancellationToken gone) =>
        ResponseMemory.WaitAsync(() => !HasRoomFor(bytes) && !gone.IsCancellationRequested, clock);

    /// <summary>Accounts for memory that responses hold; a negative number releases it.</summary>
    public void Hold(long bytes)
    {
        Interlocked.Add(ref _backlog, bytes);
        Count(bytes);
    }

    /// <inheritdoc cref="UploadQueue.TryAdd"/>
    public Upload? TryBeginUpload(long bytes) => all.Uploads.TryAdd(this, bytes);

    /// <inheritdoc cref="UploadQueue.PassSlow"/>
    public void PassSlowUploads() => all.Uploads.PassSlow(clock);

    /// <summary>Reports that a request of this client was refused for lack of memory.</summary>
    public void ReportRefusal() => all.Refused?.Invoke(connection?.RemoteEndPoint);

    /// <summary>Accounts for an admitted upload; a negative number releases it.</summary>
    public void HoldUpload(long bytes) => HoldPart(ref _uploads, bytes);

    /// <summary>Accounts for a complete request until its call ends; a negative number releases it.</summary>
    public void HoldRunning(long bytes) => HoldPart(ref _running, bytes);

    /// <summary>Accounts for input that waits for this server, which is not the client's fault; a negative number releases it.</summary>
    public void HoldQueued(long bytes)
    {
        Interlocked.Add(ref _heads, bytes);
        Count(bytes);
    }

    /// <summary>
    /// Accounts for memory that requests hold; a negative number releases it. A release counts as progress, so a client with large requests and small responses
    /// is not taken for stalled.
    /// </summary>
    public void HoldRequest(long bytes)
    {
        Hold(bytes);
        if (bytes < 0)
        {
            Take(-bytes);
        }
    }

    /// <summary>
    /// Accounts for the headers of an open request; a negative number releases them. Stall detection ignores them, because a stream may be open for days.
    /// </summary>
    public void HoldHead(long bytes)
    {
        Interlocked.Add(ref _heads, bytes);
        Hold(bytes);
    }

    /// <summary>Records progress: the client has read bytes of delayed responses. Bytes of cancelled responses do not count.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _taken, bytes);

    /// <summary>Whether memory is short and the client holds much of it, but has read almost nothing for a long time. Call it about once a second.</summary>
    public bool HasStalled()
    {
        PassSlowUploads();
        var (held, taken) = (Volatile.Read(ref _held) - Volatile.Read(ref _heads), Volatile.Read(ref _taken));
        var isVeryShort = held > LeastShare && IsVeryShort;
        if (isVeryShort && taken == _takenAtCheck)
        {
            Evict();
        }

        _takenAtCheck = isVeryShort ? taken : -1;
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

    /// <summary>Closes the connection to free its memory.</summary>
    public void Evict()
    {
        if (connection is null || Interlocked.Exchange(ref _isEvicted, true))
        {
            return;
        }

        all.Evicted?.Invoke(connection.RemoteEndPoint);

        // The caller may hold the connection's lock, and Kestrel may run the pending read's continuation inside Abort.
        ThreadPool.UnsafeQueueUserWorkItem(static evicted => evicted.Abort(), connection, preferLocal: true);
    }

    private bool MayHold(long bytes) => bytes <= LeastShare || !all.IsFull || (bytes <= ResponseMemory.Share && !IsVeryShort);

    private void HoldPart(ref long part, long bytes)
    {
        Interlocked.Add(ref part, bytes);
        Count(bytes);
        if (bytes < 0)
        {
            Take(-bytes);
        }
    }

    private void Count(long bytes)
    {
        var held = Interlocked.Add(ref _held, bytes);
        all.Hold(bytes);
        if (bytes <= 0 || held <= LastShare)
        {
            return;
        }

        var othersAboveLimit = all.AboveLimit - held;
        if (othersAboveLimit >= all.Excess && (held > LeastShare || othersAboveLimit - all.Excess >= all.Excess / 2))
        {
            Evict();
        }
    }
}
