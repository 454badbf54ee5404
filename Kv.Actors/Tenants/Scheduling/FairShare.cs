using Kv.Actors.Model;

namespace Kv.Actors.Tenants.Scheduling;

/// <summary>Decides when the requests of tenants run on one member. It has no clock and no lock.</summary>
/// <remarks>
/// <para>The <see cref="CostMeter"/> finds the time that requests cost. Each tenant has a token bucket of such time:</para>
/// <code>
///  active tenants           share of each busy one
///  busy                     everything
///  busy, busy               50 %
///  busy, quiet              40 %    the cluster is idle most of the time, because an entry that has begun delays all behind it
///  busy, busy, quiet        20 %
/// </code>
/// <para>
/// All members apply every write, so a tenant's share is divided among the members on which it is busy. It becomes busy on a member if it uses more than an
/// equal part for all members on which it is active. Otherwise it could use nearly its whole share on each of them.
/// </para>
/// </remarks>
internal sealed class FairShare
{
    private static readonly TimeSpan _soleWindow = TimeSpan.FromMilliseconds(50), _burst = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _memory = TimeSpan.FromSeconds(2), _longestPause = TimeSpan.FromSeconds(2), _reportLife = TimeSpan.FromSeconds(1);

    private readonly Dictionary<int, TenantQueue> _queues = [];
    private readonly Dictionary<ulong, (TenantActivity Report, MonotonicTime At)> _peers = [];
    private readonly double _busyShare;
    private readonly TimeSpan _maxWait;
    private readonly CostMeter _meter;
    private int _active;
    private int _busy;

    /// <param name="busyShare">The part of the time that the busy tenants get together while a quiet one is active.</param>
    /// <param name="maxWait">The time after which a waiting request is refused.</param>
    public FairShare(double busyShare, TimeSpan maxWait)
    {
        _busyShare = busyShare;
        _maxWait = maxWait;
        _meter = new CostMeter(Charge);
    }

    /// <summary>The running weight at which a tenant's next request waits, while other tenants are active.</summary>
    /// <remarks>With 2 ms, a quiet tenant gains nothing, and a tenant with 10 clients gets only 28 % of the time beside one with 1,000.</remarks>
    public static TimeSpan SharedWindow { get; } = TimeSpan.FromMilliseconds(3);

    public IEnumerable<TenantQueue> Queues => _queues.Values;

    private bool IsShared => _active > 1;

    public TenantQueue QueueOf(int tenant)
    {
        if (!_queues.TryGetValue(tenant, out var queue))
        {
            _queues[tenant] = queue = new TenantQueue(tenant);
        }

        return queue;
    }

    /// <summary>Counts a request, which makes its tenant active.</summary>
    public void Arrive(TenantQueue queue, MonotonicTime now)
    {
        queue.Requests++;
        queue.ActiveUntil = now.Plus(_memory);
        _active += queue.IsActive ? 0 : 1;
        queue.IsActive = true;
    }

    /// <summary>Starts a request if it need not wait.</summary>
    public bool TryStart(Ticket ticket, MonotonicTime now)
    {
        ticket.Since = now;
        if (ticket.Queue.Waiting > 0 || !CanStart(ticket.Queue, now))
        {
            return false;
        }

        Start(ticket, now);
        return true;
    }

    /// <summary>Takes the next waiting request that has now started or has an error; null if there is none.</summary>
    public Ticket? TakeNext(TenantQueue queue, MonotonicTime now)
    {
        if (queue.Peek() is not { } ticket)
        {
            return null;
        }

        var waited = now.Since(ticket.Since);
        if (ticket.Aborted.IsCancellationRequested)
        {
            ticket.Error = KvError.Canceled;
        }
        else if (waited > _maxWait)
        {
            ticket.Error = KvError.RequestTooManyRequests;
            queue.Refusals++;
        }
        else if (CanStart(queue, now))
        {
            Start(ticket, now);
        }
        else
        {
            return null;
        }

        queue.Waited += waited;
        queue.Remove();
        return ticket;
    }

    /// <summary>Ends a request that has started, and charges its cost.</summary>
    public void Finish(Ticket ticket, MonotonicTime now)
    {
        ticket.Queue.Running -= ticket.Weight;
        _meter.Finish(ticket, now);
    }

    /// <summary>Charges time to a tenant.</summary>
    public void Charge(TenantQueue queue, TimeSpan cost, MonotonicTime now)
    {
        queue.Used += cost;
        if (!IsShared)
        {
            return;
        }

        Repay(queue, now);
        queue.Debt += cost;
        if (queue.Debt > _burst)
        {
            var limit = _burst + (_longestPause * ShareOf(queue, now));
            queue.Debt = queue.Debt < limit ? queue.Debt : limit;
            queue.BusyUntil = now.Plus(_memory);
        }
    }

    /// <summary>Returns the time until a tenant is within its share again; zero if it is.</summary>
    public TimeSpan PauseOf(TenantQueue queue, MonotonicTime now)
    {
        if (!IsShared || queue.Debt <= _burst)
        {
            return TimeSpan.Zero;
        }

        Repay(queue, now);
        return queue.Debt <= _burst ? TimeSpan.Zero : (queue.Debt - _burst) / ShareOf(queue, now);
    }

    public void Receive(TenantActivity report, MonotonicTime now) => _peers[report.Member] = (report, now);

    /// <summary>Counts the active and busy tenants of the cluster again. Call it several times a second. O(tenants).</summary>
    /// <returns>The report for the peers.</returns>
    public TenantActivity Refresh(ulong self, MonotonicTime now)
    {
        foreach (var queue in _queues.Values)
        {
            queue.IsActive = now < queue.ActiveUntil || queue.Waiting > 0;
            queue.IsBusy = queue.IsActive && now < queue.BusyUntil;
            queue.ActivePeers = 0;
            queue.BusyPeers = 0;
        }

        var own = new TenantActivity(self, IdsWhere(static queue => queue.IsActive), IdsWhere(static queue => queue.IsBusy));
        foreach (var (report, _) in _peers.Values.Where(peer => now.Since(peer.At) < _reportLife))
        {
            Include(report);
        }

        _active = _queues.Values.Count(static queue => queue.IsActive);
        _busy = _queues.Values.Count(static queue => queue.IsBusy);
        return own;
    }

    private int[] IdsWhere(Func<TenantQueue, bool> test) => [.. _queues.Values.Where(test).Select(static queue => queue.Id).Order()];

    private void Include(TenantActivity report)
    {
        foreach (var queue in report.Active.Select(QueueOf))
        {
            queue.IsActive = true;
            queue.ActivePeers++;
        }

        foreach (var queue in report.Busy.Select(QueueOf))
        {
            queue.IsBusy = true;
            queue.BusyPeers++;
        }
    }

    private double ShareOf(TenantQueue queue, MonotonicTime now)
    {
        var rivals = queue.IsBusy ? _busy : _busy + 1;
        var total = _active > rivals ? _busyShare : 1;
        var peers = now < queue.BusyUntil ? queue.BusyPeers : queue.ActivePeers;
        return total / (rivals * (peers + 1));
    }

    private bool CanStart(TenantQueue queue, MonotonicTime now) =>
        queue.Running < (IsShared ? SharedWindow : _soleWindow) && PauseOf(queue, now) == TimeSpan.Zero;

    private void Start(Ticket ticket, MonotonicTime now)
    {
        ticket.Queue.Running += ticket.Weight;
        _meter.Start(ticket, now);
    }

    private void Repay(TenantQueue queue, MonotonicTime now)
    {
        var earned = now.Since(queue.DebtAt) * ShareOf(queue, now);
        queue.Debt = queue.Debt > earned ? queue.Debt - earned : TimeSpan.Zero;
        queue.DebtAt = now;
    }
}
