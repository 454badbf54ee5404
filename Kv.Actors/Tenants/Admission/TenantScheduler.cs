using Kv.Actors.Model;
using Kv.Actors.Tenants.Records;
using Kv.Actors.Tenants.Scheduling;
using Kv.Persistence.Threading;

namespace Kv.Actors.Tenants.Admission;

/// <summary>Lets requests wait for their turn in the <see cref="FairShare"/>. A null tenant stands for all clients without one. Thread-safe.</summary>
internal sealed class TenantScheduler(TenantLimits limits, TimeProvider clock, BackgroundExecutor executor)
{
    private readonly Lock _gate = new();
    private readonly FairShare _share = new(limits.BusyShare, limits.MaxWait);
    private readonly Dictionary<TenantQueue, ITimer> _paused = [];
    private readonly double _nanosecondsPerTick = 1e9 / clock.TimestampFrequency;
    private bool _isClosed;

    /// <summary>The time. It is read twice for each request, so it avoids the 128-bit division of <see cref="MonotonicTime.Now"/>.</summary>
    public MonotonicTime Now => new((long)(clock.GetTimestamp() * _nanosecondsPerTick));

    /// <summary>Whether no request runs or waits.</summary>
    public bool IsIdle
    {
        get
        {
            lock (_gate)
            {
                return _share.Queues.All(static queue => queue.Waiting == 0 && queue.Running == TimeSpan.Zero);
            }
        }
    }

    /// <summary>Waits for the turn of a request that cannot be cancelled.</summary>
    public ValueTask<Turn> EnterAsync(Tenant? tenant, TimeSpan weight) =>
        TryEnter(tenant, weight, out var turn) ? ValueTask.FromResult(turn) : WaitAsync(turn, CancellationToken.None);

    /// <summary>Starts a request if it need not wait. Otherwise, pass the turn to <see cref="WaitAsync"/>.</summary>
    public bool TryEnter(Tenant? tenant, TimeSpan weight, out Turn turn)
    {
        lock (_gate)
        {
            var now = Now;
            turn = new Turn(this, QueueOf(tenant), weight);
            _share.Arrive(turn.Queue, now);
            return _share.TryStart(turn, now);
        }
    }

    /// <summary>Queues a request that could not start.</summary>
    public ValueTask<Turn> WaitAsync(Turn turn, CancellationToken aborted)
    {
        turn.Aborted = aborted;
        List<Turn>? ready;
        lock (_gate)
        {
            if (_isClosed || turn.Queue.Waiting >= limits.MaxWaiting)
            {
                turn.Error = _isClosed ? KvError.Stopped : KvError.RequestTooManyRequests;
                turn.Queue.Refusals++;
                return ValueTask.FromResult(turn);
            }

            turn.Waiter = executor.Promise<Turn>();
            turn.Queue.Add(turn);
            ready = TakeReady(turn.Queue, Now);
        }

        Wake(ready);
        return new ValueTask<Turn>(turn.Waiter.Task);
    }

    /// <summary>Counts a request that never waits, such as a renewal.</summary>
    public void Pass(Tenant? tenant)
    {
        lock (_gate)
        {
            _share.Arrive(QueueOf(tenant), Now);
        }
    }

    /// <summary>Adds to a tenant's counters, without making it active.</summary>
    /// <param name="tenant">Its id; 0 for the clients without one.</param>
    public void Count(int tenant, int requests = 0, int refusals = 0)
    {
        lock (_gate)
        {
            var queue = _share.QueueOf(tenant);
            queue.Requests += requests;
            queue.Refusals += refusals;
        }
    }

    /// <summary>Charges work that has run without a turn.</summary>
    public void Charge(Tenant? tenant, TimeSpan cost)
    {
        lock (_gate)
        {
            _share.Charge(QueueOf(tenant), cost, Now);
        }
    }

    /// <summary>Ends a turn, and starts the requests that have waited for that. Further calls do nothing.</summary>
    public void End(Turn turn)
    {
        List<Turn>? ready;
        lock (_gate)
        {
            if (turn.HasEnded || turn.Error != KvError.None)
            {
                return;
            }

            var now = Now;
            turn.HasEnded = true;
            turn.ReleaseSpace?.Invoke();
            _share.Finish(turn, now);
            ready = TakeReady(turn.Queue, now);
        }

        Wake(ready);
    }

    /// <inheritdoc cref="FairShare.Refresh"/>
    public TenantActivity Refresh(ulong self)
    {
        TenantActivity own;
        List<Turn> ready;
        lock (_gate)
        {
            var now = Now;
            own = _share.Refresh(self, now);
            ready = [.. _share.Queues.SelectMany(queue => TakeReady(queue, now) ?? [])];
        }

        Wake(ready);
        return own;
    }

    public void Receive(TenantActivity report)
    {
        lock (_gate)
        {
            _share.Receive(report, Now);
        }
    }

    /// <summary>Returns a tenant's counters since this member's start, without its clients.</summary>
    public TenantLoad LoadOf(Tenant tenant)
    {
        lock (_gate)
        {
            var queue = QueueOf(tenant);
            return new TenantLoad(tenant.Id, queue.Requests, queue.Refusals, queue.Used.TotalSeconds, queue.Waited.TotalSeconds);
        }
    }

    /// <summary>Fails the requests that wait now or later, because the member stops.</summary>
    public void Close()
    {
        List<Turn> failed = [];
        lock (_gate)
        {
            _isClosed = true;
            foreach (var queue in _share.Queues)
            {
                while (queue.Peek() is Turn turn)
                {
                    queue.Remove();
                    turn.Error = KvError.Stopped;
                    failed.Add(turn);
                }
            }
        }

        Wake(failed);
    }

    private static void Wake(List<Turn>? turns) => turns?.ForEach(static turn => turn.Waiter!.TrySetResult(turn));

    private TenantQueue QueueOf(Tenant? tenant) => _share.QueueOf(tenant?.Id ?? 0);

    /// <summary>Takes the requests that stop waiting, and sets a timer for the others if their tenant has used up its share.</summary>
    private List<Turn>? TakeReady(TenantQueue queue, MonotonicTime now)
    {
        List<Turn>? ready = null;
        while (_share.TakeNext(queue, now) is Turn turn)
        {
            ready ??= [];
            ready.Add(turn);
        }

        if (queue.Waiting > 0 && !_paused.ContainsKey(queue) && _share.PauseOf(queue, now) is { Ticks: > 0 } pause)
        {
            var delay = TimeSpan.FromMilliseconds(Math.Ceiling(pause.TotalMilliseconds));
            _paused[queue] = clock.CreateTimer(paused => Resume((TenantQueue)paused!), queue, delay, Timeout.InfiniteTimeSpan);
        }

        return ready;
    }

    private void Resume(TenantQueue queue)
    {
        List<Turn>? ready;
        lock (_gate)
        {
            _paused.Remove(queue, out var timer);
            timer?.Dispose();
            ready = TakeReady(queue, Now);
        }

        Wake(ready);
    }
}
