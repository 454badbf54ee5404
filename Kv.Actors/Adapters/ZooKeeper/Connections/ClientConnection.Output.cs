using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <content>Notifications, sending, and the limits on a client that does not read.</content>
internal sealed partial class ClientConnection
{
    /// <summary>Limit of the notifications that wait for one client.</summary>
    public const int MaxNotificationBytes = 32 << 20;

    /// <summary>The memory that a connection may hold even when the member's memory for clients is used up.</summary>
    public const int ShareBytes = 256 * 1024;

    private const long NotSending = long.MaxValue;

    /// <summary>The time for which a send may block while memory is short.</summary>
    private static readonly TimeSpan _shortStall = TimeSpan.FromSeconds(1);

    /// <summary>The time after which a blocked send shows that the client may be blocked too.</summary>
    private static readonly TimeSpan _deadlock = TimeSpan.FromMilliseconds(200);

    private readonly Queue<Notification> _notifications = new();           // guarded by the dispatcher's gate
    private readonly Lock _memoryGate = new();
    private volatile int _notificationBytes;
    private long _heldBytes;
    private bool _isReleased;
    private long _sendingSince = NotSending;
    private volatile bool _readsAhead;                         // beyond a full queue, until it is empty

    /// <inheritdoc/>
    public void Notify(Notification notification)
    {
        if (IsClosed)
        {
            return;
        }

        _notifications.Enqueue(notification);
        _notificationBytes += notification.Frame.Length;
        Hold(notification.Frame.Length);
        if (_notificationBytes > MaxNotificationBytes)
        {
            Drop($"the client has not read {MaxNotificationBytes >> 20} MiB of notifications");
        }
        else if (_notifications.Count == 1)
        {
            _wake.Set();
        }
    }

    /// <summary>Moves the queued notifications up to a zxid to the output; false if there are none.</summary>
    private bool TakeNotifications(long upTo)
    {
        if (_notificationBytes == 0)
        {
            return false;
        }

        var (before, count) = (_output.Length, 0);
        lock (_services.Dispatcher.Gate)
        {
            for (; _notifications.TryPeek(out var next) && next.Zxid <= upTo; count++)
            {
                _output.WriteRaw(_notifications.Dequeue().Frame.Span);
            }

            _notificationBytes -= _output.Length - before;
        }

        Hold(before - _output.Length);
        _services.Metrics.Notifications.Add(count);
        _services.Metrics.NotificationBytes.Add(_output.Length - before);
        Statistics.Notifications += count;
        return count > 0;
    }

    /// <summary>Sends the output as soon as <see cref="SessionTimer"/> allows it.</summary>
    private async ValueTask SendAsync()
    {
        _room.Set();
        var length = _output.Length;
        if (length == 0)
        {
            return;
        }

        // A reply counts as traffic, because the client waits for it. A notification does not: it must not keep the session of a dead client alive.
        RenewIfDue(isTraffic: _hasReplies);
        Hold(length);
        while (!IsClosed && _timer?.MaySend(_services.Now) == false && !_hasSessionEnded)
        {
            RenewIfDue(isTraffic: _hasReplies);
            await _wake.WaitAsync().ConfigureAwait(false);
        }

        if (!IsClosed)
        {
            Volatile.Write(ref _sendingSince, _services.Now.Nanoseconds);
            await _socket.SendAsync(_output.Written).ConfigureAwait(false);
            Volatile.Write(ref _sendingSince, NotSending);
        }

        Hold(-length);
        _output.Clear(4 * SendBytes);
        _hasReplies = false;
    }

    /// <summary>Closes the connection if its client has not read for its session timeout, or for a moment while it holds memory that others need.</summary>
    private void CheckStall(MonotonicTime now, TimeSpan timeout)
    {
        var since = Volatile.Read(ref _sendingSince);
        var stalled = since == NotSending ? TimeSpan.Zero : now.Since(new MonotonicTime(since));
        if (stalled > timeout || (stalled > _shortStall && Volatile.Read(ref _heldBytes) > ShareBytes && _socket.IsMemoryShort))
        {
            Drop("the client does not read its replies");
        }
        else if (stalled > _deadlock && IsBacklogged)
        {
            _readsAhead = true;                                // a client with one thread, such as kazoo, does not read while it writes a request
            _room.Set();
        }
    }

    private void Hold(long bytes)
    {
        lock (_memoryGate)
        {
            if (!_isReleased)
            {
                _heldBytes += bytes;
                _socket.Hold(bytes);
            }
        }
    }

    private void ReleaseMemory()
    {
        lock (_memoryGate)
        {
            Hold(-_heldBytes);
            _isReleased = true;
        }
    }
}
