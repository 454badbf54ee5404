using Akka.Actor;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Messaging;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Keeps this member registered in the catalog, and runs the checks and writes that its <see cref="HealthMonitor"/> asks for.</summary>
/// <remarks>
/// The mailbox is bounded by its senders: one message for all queued changes, one for each running check (<c>kv.consul.max-check-calls</c>),
/// one for each running write, and the timers. The actor stops with the <see cref="StoreClient"/>.
/// </remarks>
internal sealed class HealthCheckActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _heartbeatInterval = MemberNode.Ttl / 5;

    /// <summary>A failed write keeps its slot for this long, which limits the rate of retries.</summary>
    private static readonly TimeSpan _retryDelay = TimeSpan.FromSeconds(1);

    /// <summary>The time between an unexpected exception and the scan that makes up for the changes it interrupted.</summary>
    private static readonly TimeSpan _rescanDelay = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _minTick = TimeSpan.FromMilliseconds(1), _maxTick = TimeSpan.FromHours(1);

    private readonly HealthCheckSetup _setup;
    private readonly StoreClient _store;
    private readonly HealthMonitor _monitor;
    private readonly ChangedKeys _changed;
    private readonly CancellationTokenRegistration _onStopping;
    private IDisposable? _listener;
    private MonotonicTime _tickAt = MonotonicTime.Never;

    /// <summary>Creates the actor, which runs no checks before the member is registered.</summary>
    public HealthCheckActor(HealthCheckSetup setup)
    {
        var (self, settings) = (Self, setup.Store.Node.Settings);
        (_setup, _store) = (setup, setup.Store);
        var schedule = new CheckSchedule(settings.Consul.MaxCheckCalls, new Prng((ulong)_store.Clock.GetTimestamp()));
        _monitor = new HealthMonitor(settings.Name, schedule, _store.Clock, setup.Log, settings.Consul.MaxCheckWrites);
        _changed = new ChangedKeys(setup.MaxQueuedKeys, () => self.Tell(new CatalogChanged(), ActorRefs.NoSender));
        _onStopping = _store.Stopping.Register(() => self.Tell(PoisonPill.Instance, ActorRefs.NoSender));

        Receive<HeartbeatDue>(_ => Heartbeat());
        Receive<HeartbeatEnded>(OnHeartbeatEnded);
        Receive<CatalogChanged>(_ => Step(Refresh));
        Receive<RescanDue>(_ => _changed.Add(null));
        Receive<Tick>(_ => Step(OnTick));
        Receive<CallEnded>(ended => Step(() => _monitor.FinishCall(_store.LocalState.Kv, ended.Call, ended.Outcome)));
        Receive<WriteSucceeded>(done => Step(() => _monitor.FinishWrite(done.Write, succeeded: true)));
        Receive<WriteFailed>(OnWriteFailed);
        Receive<RetryDue>(due => Step(() => _monitor.FinishWrite(due.Write, succeeded: false)));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Heartbeat();
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _listener?.Dispose();
        _onStopping.Dispose();
        base.PostStop();
    }

    /// <summary>Renews the registration. A failure needs no handling, because the next heartbeat tries again.</summary>
    /// <remarks>A full store refuses the registration, but checks must run nevertheless.</remarks>
    private void Heartbeat() => _setup.Member.HeartbeatAsync().PipeTo(
        Self, success: static error => new HeartbeatEnded(error is null || error == StoreError.NoSpace), failure: static _ => new HeartbeatEnded(false));

    private void OnHeartbeatEnded(HeartbeatEnded ended)
    {
        Timers.StartSingleTimer(nameof(HeartbeatDue), new HeartbeatDue(), _heartbeatInterval);
        if (_listener is not null)
        {
            Step(() => _monitor.FollowMembers(_store.LocalState));
        }

        if (ended.MayRunChecks && _listener is null)
        {
            var changed = _changed;
            KeyRange[] watched =
            [
                KeyRange.Prefix(CatalogKeys.Nodes), KeyRange.Prefix(CatalogKeys.Services), KeyRange.Prefix(CatalogKeys.States),
                KeyRange.Prefix(ConsulKeys.Session),
            ];
            _listener = _setup.Feed.Listen(watched, (_, change) => changed.Add(change?.Key));
            changed.Add(null);
        }
    }

    private void OnTick()
    {
        _tickAt = MonotonicTime.Never;
        _monitor.EndOverdueSessions(_store.LocalState);
    }

    private void Refresh()
    {
        var keys = _changed.Take();
        _monitor.Refresh(_store.LocalState, keys);
    }

    private void OnWriteFailed(WriteFailed failed)
    {
        if (_store.Stopping.IsCancellationRequested)
        {
            return;
        }

        if (failed.Error is not null)
        {
            _setup.Log.WriteFailed(failed.Write.Key, failed.Error);
        }
        else if (failed.Exception is not null)
        {
            _setup.Log.Failed(failed.Exception);
        }

        Timers.StartSingleTimer((nameof(RetryDue), failed.Write.Key), new RetryDue(failed.Write), _retryDelay);
    }

    /// <summary>Passes an input to the monitor, and starts the work that is due afterwards.</summary>
    private void Step(Action input)
    {
        if (_store.Stopping.IsCancellationRequested)
        {
            return;                                            // checks that the shutdown cancelled must not be stored as critical
        }

        try
        {
            input();
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            _setup.Log.Failed(failure);                        // a restart would meet the same malformed record, and stop all other checks
            if (!Timers.IsTimerActive(nameof(RescanDue)))
            {
                Timers.StartSingleTimer(nameof(RescanDue), new RescanDue(), _rescanDelay);
            }
        }

        _monitor.DeregisterOverdue();
        while (_monitor.TryStartCall(out var call))
        {
            CallAsync(_setup.Caller, call, _store.Stopping).PipeTo(Self);
        }

        while (_monitor.TryStartWrite(out var write))
        {
            StartWrite(write);
        }

        ScheduleTick();
    }

    private static async Task<CallEnded> CallAsync(ICheckCaller caller, CheckCall call, CancellationToken stopping)
    {
        try
        {
            return new CallEnded(call, await caller.CallAsync(call.Check, stopping).ConfigureAwait(false));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return new CallEnded(call, new CallResult(CheckDefinition.Critical, failure.Message));
        }
    }

    private void StartWrite(HealthWrite write) => _setup.Writer.WriteAsync(write).PipeTo(
        Self,
        success: error => error is null ? new WriteSucceeded(write) : new WriteFailed(write, error, null),
        failure: failure => new WriteFailed(write, null, failure));

    /// <summary>Moves the timer only to an earlier time, because most messages do not change what is due next.</summary>
    private void ScheduleTick()
    {
        var (due, now) = (_monitor.NextDue, MonotonicTime.Now(_store.Clock));
        if (due < _tickAt)
        {
            _tickAt = due;
            var delay = due <= now ? _minTick : due.Since(now) + _minTick;
            Timers.StartSingleTimer(nameof(Tick), new Tick(), delay < _maxTick ? delay : _maxTick);
        }
    }

    private sealed record HeartbeatDue;

    private sealed record HeartbeatEnded(bool MayRunChecks);

    private sealed record CatalogChanged;

    private sealed record RescanDue;

    private sealed record Tick;

    private sealed record CallEnded(CheckCall Call, CallResult Outcome);

    private sealed record WriteSucceeded(HealthWrite Write);

    private sealed record WriteFailed(HealthWrite Write, AdapterError? Error, Exception? Exception);

    private sealed record RetryDue(HealthWrite Write);
}
