using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Tenants.Claims;

namespace Kv.Actors.Tenants;

/// <summary>Runs the periodic work for tenants: tells the peers which are active, compacts to the oldest claim, and reports those that are full.</summary>
internal sealed class TenantsActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _activityInterval = TimeSpan.FromMilliseconds(250), _historyInterval = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly TenantHistory _history;
    private HashSet<(string Tenant, string? Claimant)> _logged = [];

    public TenantsActor(Action shareActivity, TenantHistory history)
    {
        _history = history;
        Receive<ActivityDue>(_ => shareActivity());
        Receive<HistoryDue>(_ => history.MaintainAsync().PipeTo(Self, success: static full => new Maintained(full)));
        Receive<Maintained>(done =>
        {
            LogNew(done.Full);
            ScheduleHistory();
        });
        Receive<Status.Failure>(failed =>
        {
            _log.Error(failed.Cause, "the maintenance of tenants has failed and will be retried: {0}", failed.Cause.Message);
            ScheduleHistory();
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(nameof(ActivityDue), new ActivityDue(), _activityInterval);
        Self.Tell(new HistoryDue());
    }

    private void ScheduleHistory()
    {
        var interval = _history.MemoryInterval < _historyInterval ? _history.MemoryInterval : _historyInterval;
        Timers.StartSingleTimer(nameof(HistoryDue), new HistoryDue(), interval);
    }

    private void LogNew(IReadOnlyList<FullTenant> full)
    {
        foreach (var (tenant, claimant) in full.Where(entry => !_logged.Contains((entry.Tenant.Name, entry.Claimant))))
        {
            if (claimant is null)
            {
                _log.Warning("a tenant has reached its quota", [("tenant", tenant.Name), ("quota-bytes", tenant.QuotaBytes)]);
            }
            else
            {
                _log.Warning("a tenant has reached its quota because others claim its history", [("tenant", tenant.Name), ("claimed-by", claimant)]);
            }
        }

        _logged = [.. full.Select(static entry => (entry.Tenant.Name, entry.Claimant))];
    }

    private sealed record ActivityDue;

    private sealed record HistoryDue;

    private sealed record Maintained(IReadOnlyList<FullTenant> Full);
}
