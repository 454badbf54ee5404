using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http2;

/// <summary>Accounts for the <see cref="ResponseMemory"/> that one connection holds, and detects clients that do not read their responses.</summary>
/// <remarks>A feature of the connection, and so of its requests. Thread-safe, except for <see cref="HasStalled"/>, which only one timer may call.</remarks>
/// <param name="all">The total over all connections.</param>
/// <param name="connection">Closed if it holds the most beyond <see cref="ResponseMemory.Excess"/>.</param>
internal sealed class ClientMemory(ResponseMemory all, TimeProvider clock, ConnectionContext? connection = null)
{
    /// <summary>Within <see cref="ResponseMemory.MaxStall"/>, a client must read at least the bytes it holds divided by this number.</summary>
    private const int LeastPart = 8;

    /// <summary>The bytes that a connection may hold even beyond <see cref="ResponseMemory.Excess"/>.</summary>
    private const int LeastShare = 32 * 1024;

    /// <summary>The same beyond one and a half times the excess, which thousands of connections reach within their shares.</summary>
    private const int LastShare = 8 * 1024;

    /// <summary>The largest holder is closed when smaller ones have waited at this many checks in a row. A fast reader has finished by then.</summary>
    private const int MaxBlockingChecks = 3;

    private static readonly Lock _adding = new();
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    private readonly long[] _parts = new long[(int)HeldFor.Queued + 1];
    private readonly Lock _listing = new();
    private long _held;
    private long _smallWaitsAtCheck;
    private int _blockingChecks;
    private bool _isEvicted;
    private long _taken;                                       // bytes of delayed responses that were read, and of requests that ended
    private long _takenAtCheck = -1;                           // _taken at the previous check, if memory was very short then
    private long _takenBefore;                                 // _taken when the client had last read enough, or held little
    private long? _progressed;                                 // timestamp of that moment; null while the client holds little

    /// <summary>The reason for aborting a connection when <see cref="HasStalled"/> is true.</summary>
    public static ConnectionAbortedException Stall =>
        new($"the client read almost nothing for {ResponseMemory.MaxStall.TotalSeconds:0} s while memory is short");

    public ResponseMemory All => all;

    /// <summary>Whether the client has so much unread or unfinished data that further responses must wait.</summary>
    /// <remarks>Requests in progress do not count, because they would wait for their own memory.</remarks>
    public bool IsBehind => !MayHold(BytesOf(HeldFor.Response) + BytesOf(HeldFor.Request) + BytesOf(HeldFor.Head));

    /// <summary>Whether the client's next requests should not be read until some of its running requests have ended.</summary>
    public bool IsBusy => BytesOf(HeldFor.Running) > LeastShare && !HasRoomFor(0) && !IsBehind;

    /// <summary>Whether the other connections hold half of <see cref="ResponseMemory.Excess"/> beyond the limit.</summary>
    public bool IsVeryShort => OthersAboveLimit >= all.Excess / 2;

    /// <summary>Whether the connection is about to be closed. On a busy member that takes a moment, in which nothing more should be buffered.</summary>
    public bool IsEvicted => Volatile.Read(ref _isEvicted);

    private long Held => Volatile.Read(ref _held);

    private long OthersAboveLimit => all.Held - Held - all.Limit;

    /// <summary>Returns the feature of a connection, and adds it if there is none.</summary>
    public static ClientMemory Of(ConnectionContext connection, ResponseMemory all, TimeProvider clock)
    {
        var memory = connection.Features.Get<ClientMemory>() ?? new ClientMemory(all, clock, connection);
        connection.Features.Set(memory);
        return memory;
    }

    /// <summary>Adds the feature to a request on an application's listener. Outside Kestrel, each request counts as a connection.</summary>
    public static void AddTo(IFeatureCollection request, ResponseMemory all, TimeProvider clock)
    {
        if (request.Get<ClientMemory>() is null)
        {
            using var locked = _adding.EnterScope();
            var connection = request.Get<IConnectionItemsFeature>() as ConnectionContext;
            var memory = connection?.Features.Get<ClientMemory>() ?? new ClientMemory(all, clock, connection).CloseOnStall();
            connection?.Features.Set(memory);
            request.Set(memory);
        }
    }

    /// <summary>Waits until a condition ends; false after <see cref="ResponseMemory.WaitTimeout"/>.</summary>
    public static async Task<bool> WaitWhileAsync(Func<bool> isBehind, TimeProvider clock)
    {
        var began = clock.GetTimestamp();
        while (isBehind())
        {
            if (clock.GetElapsedTime(began) >= ResponseMemory.WaitTimeout)
            {
                return false;
            }

            await Task.Delay(_pause, clock).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Lets Kestrel's timer close the connection when it stalls. <see cref="Http2Connection"/> has its own timer.</summary>
    public ClientMemory CloseOnStall()
    {
        connection?.Features.Get<IConnectionHeartbeatFeature>()?.OnHeartbeat(static state => ((ClientMemory)state).CloseIfStalled(), this);
        return this;
    }

    public long BytesOf(HeldFor use) => Volatile.Read(ref _parts[(int)use]);

    /// <summary>Whether a response of this size may be held for the client.</summary>
    public bool HasRoomFor(long bytes) => MayHold(Volatile.Read(ref _held) + bytes);

    /// <summary>Waits until the client is no longer behind or has disconnected.</summary>
    public Task<bool> WaitAsync(CancellationToken gone) => WaitWhileAsync(() => IsBehind && !gone.IsCancellationRequested, clock);

    /// <summary>Waits in the same way until <see cref="HasRoomFor"/> is true.</summary>
    public Task<bool> WaitForRoomAsync(long bytes, CancellationToken gone) => WaitWhileAsync(() => !HasRoomFor(bytes) && !gone.IsCancellationRequested, clock);

    /// <summary>Accounts for memory; a negative number releases it.</summary>
    /// <remarks>The end of a request counts as progress, so a client with large requests and small responses is not taken for stalled.</remarks>
    public void Hold(long bytes, HeldFor use = HeldFor.Response)
    {
        Interlocked.Add(ref _parts[(int)use], bytes);
        var held = Interlocked.Add(ref _held, bytes);
        all.Hold(bytes);
        if ((held > ResponseMemory.Share) != (held - bytes > ResponseMemory.Share))
        {
            UpdateLargeHolders();
        }

        if (bytes < 0 && use is (HeldFor.Request or HeldFor.Upload or HeldFor.Running))
        {
            Take(-bytes);
        }
        else if (bytes > 0 && held > LastShare && OthersAboveLimit - (all.Excess * (held > LeastShare ? 1 : 1.5)) is >= 0 and var beyond && !IsEvicted)
        {
            EvictLargest(held, beyond);
        }
    }

    /// <inheritdoc cref="UploadQueue.TryAdd"/>
    public Upload? TryBeginUpload(long bytes) => all.Uploads.TryAdd(this, bytes);

    /// <inheritdoc cref="UploadQueue.PassSlow"/>
    public void PassSlowUploads() => all.Uploads.PassSlow(clock);

    /// <summary>Reports that a request of this client was refused for lack of memory.</summary>
    public void ReportRefusal() => all.ReportRefusal(connection?.RemoteEndPoint);

    /// <summary>Records progress: the client has read bytes of delayed responses. Bytes of cancelled responses do not count.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _taken, bytes);

    /// <summary>Whether memory is short and the client holds much of it, but has read almost nothing for a long time. Call it about once a second.</summary>
    /// <remarks>Headers do not count, because a stream may be open for days. Queued input is not the client's fault.</remarks>
    public bool HasStalled()
    {
        PassSlowUploads();
        var held = Volatile.Read(ref _held) - BytesOf(HeldFor.Head) - BytesOf(HeldFor.Queued);
        var taken = Volatile.Read(ref _taken);
        var isVeryShort = held > LeastShare && (IsVeryShort || all.IsExhausted);
        if (isVeryShort && _takenAtCheck >= 0 && (taken == _takenAtCheck || all.IsExhausted))
        {
            Evict();
        }

        _takenAtCheck = isVeryShort ? taken : -1;
        EvictIfBlocking();
        if (held <= ResponseMemory.Share)
        {
            _progressed = null;
            return false;
        }

        if (_progressed is not { } progressed || taken - _takenBefore >= Math.Max(ResponseMemory.Share, held / LeastPart))
        {
            _takenBefore = taken;
            _progressed = clock.GetTimestamp();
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

        all.ReportEviction(connection.RemoteEndPoint);

        // The caller may hold the connection's lock, and Kestrel may run the pending read's continuation inside Abort.
        ThreadPool.UnsafeQueueUserWorkItem(static evicted => evicted.Abort(), connection, preferLocal: true);
    }

    private bool MayHold(long bytes)
    {
        if (bytes <= LeastShare || !all.IsFull)
        {
            return true;
        }

        var isWithinShare = bytes <= ResponseMemory.Share;
        if (isWithinShare && IsVeryShort)
        {
            all.CountSmallWait();
            return false;
        }

        return isWithinShare;
    }

    private void UpdateLargeHolders()
    {
        using var locked = _listing.EnterScope();
        Volatile.Write(ref _blockingChecks, 0);
        if (connection is not null && Held > ResponseMemory.Share)
        {
            all.LargeHolders[this] = true;
        }
        else
        {
            all.LargeHolders.TryRemove(this, out _);
        }
    }

    /// <summary>Frees more than some bytes. It closes connections that hold over twice as much as this one, and this one if they do not suffice.</summary>
    private void EvictLargest(long held, double bytes)
    {
        var holders = all.LargeHolders.Select(static entry => (Client: entry.Key, entry.Key.Held));
        foreach (var larger in holders.Where(holder => holder.Held > 2 * held).OrderByDescending(static holder => holder.Held))
        {
            larger.Client.Evict();
            bytes -= larger.Held;
            if (bytes < 0)
            {
                return;
            }
        }

        Evict();
    }

    private void EvictIfBlocking()
    {
        var waits = all.SmallWaits;
        var isBlocking = waits != _smallWaitsAtCheck && Held > 2 * ResponseMemory.Share;
        _smallWaitsAtCheck = waits;
        _blockingChecks = isBlocking ? _blockingChecks + 1 : 0;
        if (_blockingChecks >= MaxBlockingChecks && all.LargeHolders.All(other => other.Key.Held <= Held))
        {
            Evict();
        }
    }

    private void CloseIfStalled()
    {
        if (HasStalled())
        {
            connection?.Abort(Stall);
        }
    }
}
