using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Persistence.Threading;

namespace Kv.Actors.Admission;

/// <summary>Lets writes wait in order until there is room among the member's proposals. Small writes pass large ones. Thread-safe.</summary>
/// <remarks>One work item at a time resumes the writes. Each is in the table before the next is considered, so no room needs to be reserved.</remarks>
/// <param name="maxProposals">The number of proposals at which all writes wait.</param>
/// <param name="maxBytes">The size of the proposals at which large writes wait.</param>
/// <param name="timeout">The time after which a write stops waiting.</param>
internal sealed class WriteQueue(ProposalTable proposals, int maxProposals, long maxBytes, TimeSpan timeout, TimeProvider clock, BackgroundExecutor executor)
    : IThreadPoolWorkItem
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _small = [], _large = [];
    private Waiter? _resuming;
    private int _count;                                        // includes the write that is being resumed
    private long _arrivals;
    private bool _isScheduled;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether a write of any size may be proposed now. It takes no lock.</summary>
    public bool IsClear => Count == 0 && HasSlot && HasBytes;

    private bool HasSlot => proposals.Count < maxProposals;

    /// <summary>One large write always fits, so that many small ones cannot keep it out.</summary>
    private bool HasBytes => proposals.Bytes < maxBytes || proposals.LargeCount == 0;

    /// <summary>Whether a small write may be proposed now, ahead of the large ones that wait.</summary>
    public bool LetsSmallPass()
    {
        lock (_gate)
        {
            return HasSlot && _small.Count == 0 && _resuming is not { IsLarge: false };
        }
    }

    /// <summary>Whether a write of this sender waits among the large ones. O(their number).</summary>
    public bool HasLargeOf(object sender)
    {
        lock (_gate)
        {
            return (_resuming is { IsLarge: true } && _resuming.Sender == sender) || _large.Any(waiter => waiter.Sender == sender);
        }
    }

    /// <summary>Queues a write.</summary>
    /// <param name="resume">
    /// Called once, and must not throw. With <see cref="KvError.None"/> it proposes the write before it returns. Otherwise it gets
    /// <see cref="KvError.Timeout"/> or <see cref="KvError.Canceled"/>.
    /// </param>
    public void Add(object sender, bool isLarge, Action<KvError> resume, CancellationToken aborted)
    {
        var waiter = new Waiter(sender, isLarge, resume);
        var place = new LinkedListNode<Waiter>(waiter);
        waiter.Abort = aborted.UnsafeRegister(_ => GiveUp(place, KvError.Canceled), null);
        lock (_gate)
        {
            waiter.Arrival = _arrivals++;
            waiter.Timer = clock.CreateTimer(_ => GiveUp(place, KvError.Timeout), null, timeout, Timeout.InfiniteTimeSpan);
            (isLarge ? _large : _small).AddLast(place);
            Interlocked.Increment(ref _count);
        }

        if (aborted.IsCancellationRequested)
        {
            GiveUp(place, KvError.Canceled);                   // the callback may have run before the write was in the list
        }

        Wake();
    }

    /// <summary>Resumes the writes that fit, on another thread. Call it whenever a proposal has left the table.</summary>
    public void Wake()
    {
        if (Count == 0)
        {
            return;
        }

        lock (_gate)
        {
            if (_isScheduled || FindNext() is null)
            {
                return;
            }

            _isScheduled = true;
        }

        executor.Queue(this);
    }

    void IThreadPoolWorkItem.Execute()
    {
        while (TakeNext() is { } waiter)
        {
            waiter.End(KvError.None);
            Interlocked.Decrement(ref _count);
        }
    }

    private Waiter? TakeNext()
    {
        lock (_gate)
        {
            var next = FindNext();
            next?.List!.Remove(next);
            _isScheduled = next is not null;
            _resuming = next?.Value;
            return _resuming;
        }
    }

    /// <summary>Finds the oldest write that fits.</summary>
    private LinkedListNode<Waiter>? FindNext()
    {
        if (!HasSlot)
        {
            return null;
        }

        var small = _small.First;
        var large = HasBytes ? _large.First : null;
        return small is null || large?.Value.Arrival < small.Value.Arrival ? large : small;
    }

    private void GiveUp(LinkedListNode<Waiter> place, KvError reason)
    {
        lock (_gate)
        {
            if (place.List is not { } list)
            {
                return;
            }

            list.Remove(place);
            Interlocked.Decrement(ref _count);
        }

        place.Value.End(reason);
    }

    private sealed class Waiter(object sender, bool isLarge, Action<KvError> resume)
    {
        public object Sender => sender;

        public bool IsLarge => isLarge;

        public long Arrival { get; set; }

        public ITimer? Timer { get; set; }

        public CancellationTokenRegistration Abort { get; set; }

        public void End(KvError reason)
        {
            Timer?.Dispose();
            Abort.Unregister();
            resume(reason);
        }
    }
}
