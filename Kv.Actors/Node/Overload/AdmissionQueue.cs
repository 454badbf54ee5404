using Kv.Actors.Model;
using Kv.Persistence.Threading;

namespace Kv.Actors.Overload;

/// <summary>Lets requests wait for room in a window, and drops those that can no longer be answered in time. Thread-safe.</summary>
/// <remarks>
/// One work item at a time resumes the requests. Each takes its room before the next is considered, so no room needs to be reserved. A member has one queue
/// for writes and one for large reads, so that a stalled disk does not stop reads.
/// </remarks>
internal sealed class AdmissionQueue : IThreadPoolWorkItem
{
    /// <summary>A full queue still takes this many requests of each client, up to an eighth of its limit.</summary>
    private const int QuietRequests = 8;

    /// <summary>The time between two checks while requests wait. A check that is late by as much again shows that the processors are busy.</summary>
    private static readonly TimeSpan _checkInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>The time between two searches for the loudest client. They are made while requests wait, because a report may find the queue empty.</summary>
    private static readonly TimeSpan _loudestInterval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly FairQueue _waiting = new();
    private readonly Queue<Waiter> _cancelled = new();
    private readonly OverloadDetector _detector = new();
    private readonly TimeSpan[] _shortages = new TimeSpan[Enum.GetValues<Shortage>().Length];
    private readonly IWindow _window;
    private readonly TimeSpan _stallTimeout;
    private readonly TimeProvider _clock;
    private readonly BackgroundExecutor _executor;
    private readonly Action<object?> _cancel;
    private int _count;                                        // includes the request that is being resumed
    private bool _isScheduled;
    private volatile bool _isOverloaded;
    private volatile OverloadReport? _report;
    private ClientRates _rates = new();
    private ITimer? _timer;
    private string _loudest = "";
    private MonotonicTime _nextLoudest;
    private MonotonicTime _checked;
    private MonotonicTime _succeeded;

    /// <param name="limit">Bounds the requests that wait or are in progress, and so the memory of the small ones, which the transports do not charge.</param>
    /// <param name="stallTimeout">How long a request waits while no other succeeds.</param>
    public AdmissionQueue(IWindow window, long limit, TimeSpan stallTimeout, TimeProvider clock, BackgroundExecutor executor)
    {
        _window = window;
        _stallTimeout = stallTimeout;
        _clock = clock;
        _executor = executor;
        _cancel = waiter => Cancel((Waiter)waiter!);
        Limit = limit;
        window.Freed = Wake;
    }

    public long Limit { get; }

    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether the member was overloaded when the last request passed the queue.</summary>
    public bool IsOverloaded => _isOverloaded;

    /// <summary>The latest overload; null if there has been none.</summary>
    public OverloadReport? Report => _report;

    private MonotonicTime Now => MonotonicTime.Now(_clock);

    /// <summary>Whether a request of any size may start without passing the queue. It takes no lock.</summary>
    public bool LetsPass(in CallTime time) => Count == 0 && !_isOverloaded && !time.IsDelayed && _window.HasRoom(isLarge: true);

    /// <summary>Whether <see cref="ShedsNextOf"/> must be asked about a client's next request. It takes no lock.</summary>
    public bool MayShed(int unreceived) => _isOverloaded || unreceived > OverloadDetector.LeastWaiting;

    /// <summary>Whether a client's next request is refused, because it would only be shed later. A protocol asks before it spends time on decoding.</summary>
    /// <param name="unreceived">The client's earlier requests whose bodies are still on their way.</param>
    public bool ShedsNextOf(object client, int unreceived, in CallTime time)
    {
        using var locked = _gate.EnterScope();
        var now = Now;
        var sendsMany = _rates.Count(client, now);
        var own = _waiting.CountOf(client) + unreceived;
        var holdsMany = own > 1 && 2 * own >= _waiting.Count / Math.Max(1, _waiting.Clients);
        var ahead = _waiting.Count + (unreceived * (sendsMany ? _rates.LoudClients : 1));
        _detector.Arrived(ahead, time);
        if (!(sendsMany || holdsMany) || !_detector.ShedsBehind(ahead, time, now))
        {
            return false;
        }

        _detector.Refused(now);
        return true;
    }

    /// <summary>Queues a request, or resumes it at once with <see cref="WaitResult.Full"/>.</summary>
    public void Add(Waiter waiter)
    {
        waiter.Abort = waiter.Aborted.UnsafeRegister(_cancel, waiter);
        if (!TryAdd(waiter))
        {
            waiter.Abort.Unregister();
            waiter.Resume(WaitResult.Full);
            return;
        }

        if (waiter.Aborted.IsCancellationRequested)
        {
            Cancel(waiter);                                    // the callback may have run before the request was in the queue
        }

        Wake();
    }

    /// <summary>Reports that a request that has waited has run, whatever its result.</summary>
    public void Answered(Waiter waiter)
    {
        using var locked = _gate.EnterScope();
        var now = Now;
        _succeeded = now;
        if (_detector.Answered(waiter, _waiting, now))
        {
            Publish(now);
        }

        _isOverloaded = _detector.IsOverloaded(now);
    }

    /// <summary>Reports a request that has waited in a socket until its deadline had passed, or its caller had left.</summary>
    /// <param name="clientName">Identifies the client for an operator. It is called rarely.</param>
    public void Abandoned(in CallTime time, Func<string> clientName)
    {
        using var locked = _gate.EnterScope();
        var now = Now;
        if (_detector.Abandoned(time, now))
        {
            _loudest = clientName();
            _shortages[(int)Shortage.Cpu] += OverloadDetector.ShortWait;
            Publish(now);
        }

        _isOverloaded = _detector.IsOverloaded(now);
    }

    void IThreadPoolWorkItem.Execute()
    {
        while (TakeNext(out var result) is { } waiter)
        {
            waiter.Abort.Unregister();
            waiter.Resume(result);
            Interlocked.Decrement(ref _count);
        }
    }

    private bool TryAdd(Waiter waiter)
    {
        using var locked = _gate.EnterScope();
        var now = Now;
        _isOverloaded = _detector.IsOverloaded(now);
        var excess = _count + _window.Requests - Limit;
        if (excess >= 0 && (excess >= Limit / 8 || _waiting.CountOf(waiter.Client) >= QuietRequests))
        {
            _detector.Refused(now);
            return false;
        }

        if (!_isOverloaded)
        {
            _rates.Count(waiter.Client, now);                  // otherwise ShedsNextOf counts, also the requests that it refuses
        }

        waiter.Queued = now;
        _waiting.Add(waiter, _rates.IsQuiet(waiter.Client));
        Interlocked.Increment(ref _count);
        if (_timer is null)
        {
            ScheduleCheck(now);
        }

        return true;
    }

    /// <summary>Leaves the resumption to the work item, because the thread that cancels may hold a connection's lock.</summary>
    private void Cancel(Waiter waiter)
    {
        lock (_gate)
        {
            if (waiter.Place is null)
            {
                return;
            }

            _waiting.Remove(waiter);
            _cancelled.Enqueue(waiter);
            _detector.Missed(waiter, Now);
        }

        Wake();
    }

    /// <summary>Resumes the requests that can start, on another thread.</summary>
    private void Wake() => Wake(checksAge: false);

    private void Wake(bool checksAge)
    {
        if (Count == 0)
        {
            return;
        }

        lock (_gate)
        {
            var hasWork = checksAge || _cancelled.Count > 0 || FindStartable() is not null;
            if (_isScheduled || !hasWork)
            {
                return;
            }

            _isScheduled = true;
        }

        _executor.Queue(this);
    }

    private Waiter? FindStartable() => _window.HasRoom(isLarge: false) ? _waiting.Peek(allowsLarge: _window.HasRoom(isLarge: true)) : null;

    private Waiter? TakeNext(out WaitResult result)
    {
        using var locked = _gate.EnterScope();
        result = WaitResult.Cancelled;
        if (_cancelled.TryDequeue(out var cancelled))
        {
            return cancelled;
        }

        var now = Now;
        if (_waiting.Oldest is { } oldest && TryDrop(oldest, now, out result))
        {
            return oldest;
        }

        var next = FindStartable();
        _isScheduled = next is not null;
        if (next is not null && !TryDrop(next, now, out result))
        {
            _waiting.Start(next);
        }

        return next;
    }

    /// <summary>Removes a request that must not start. Otherwise the result is <see cref="WaitResult.Start"/>.</summary>
    private bool TryDrop(Waiter waiter, MonotonicTime now, out WaitResult result)
    {
        var progressed = _succeeded > waiter.Queued ? _succeeded : waiter.Queued;
        if (waiter.IsLateAt(now))
        {
            result = waiter.Aborted.IsCancellationRequested ? WaitResult.Cancelled : WaitResult.Expired;
            _detector.Missed(waiter, now);
        }
        else if (_detector.Sheds(waiter, now))
        {
            result = WaitResult.Shed;
            _detector.Refused(now);
        }
        else
        {
            result = now.Since(progressed) >= _stallTimeout ? WaitResult.Stalled : WaitResult.Start;
        }

        if (result != WaitResult.Start)
        {
            _waiting.Remove(waiter);
        }

        return result != WaitResult.Start;
    }

    private void ScheduleCheck(MonotonicTime now)
    {
        _checked = now;
        _timer = _clock.CreateTimer(static queue => ((AdmissionQueue)queue!).Check(), this, _checkInterval, Timeout.InfiniteTimeSpan);
    }

    private void Check()
    {
        var hasBacklog = _executor.HasBacklog;
        lock (_gate)
        {
            var now = Now;
            var elapsed = now.Since(_checked);
            var shortage = _window.Check(now, elapsed, isCpuBusy: hasBacklog || elapsed > 2 * _checkInterval);
            _shortages[(int)shortage] += elapsed;
            if (now >= _nextLoudest && _waiting.FindLoudest() is { } loudest)
            {
                _loudest = loudest.ClientName;
                _nextLoudest = now.Plus(_loudestInterval);
            }

            _timer!.Dispose();
            _timer = null;
            if (_waiting.Count > 0)
            {
                ScheduleCheck(now);
            }
            else if (!_isOverloaded)
            {
                _rates = new ClientRates();                    // it would keep closed connections in memory
            }
        }

        Wake(checksAge: true);
    }

    private void Publish(MonotonicTime now)
    {
        var shortage = (Shortage)Array.IndexOf(_shortages, _shortages.Max());
        _report = new OverloadReport(_detector.LostShare, shortage, _loudest, now);
        for (var i = 0; i < _shortages.Length; i++)
        {
            _shortages[i] /= 2;                                // so that the last second decides
        }
    }
}
