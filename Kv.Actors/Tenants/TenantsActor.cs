using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Tenants.Claims;

namespace Kv.Actors.Tenants;

/// <summary>Runs the periodic work for tenants: tells the peers which are active, and reports those that are full.</summary>
internal sealed class TenantsActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _activityInterval = TimeSpan.FromMilliseconds(250), _fullInterval = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private HashSet<(string Tenant, string? Claimant)> _logged = [];

    public TenantsActor(Action shareActivity, TenantHistory history)
    {
        Receive<ActivityDue>(_ => shareActivity());
        Receive<SearchDue>(_ => history.FindFullAsync().PipeTo(Self, success: static full => new Found(full)));
        Receive<Found>(done =>
        {
            LogNew(done.Full);
            ScheduleSearch();
        });
        Receive<Status.Failure>(failed =>
        {
            _log.Error(failed.Cause, "the maintenance of tenants has failed and will be retried: {0}", failed.Cause.Message);
            ScheduleSearch();
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(nameof(ActivityDue), new ActivityDue(), _activityInterval);
        Self.Tell(new SearchDue());
    }

    private void ScheduleSearch() => Timers.StartSingleTimer(nameof(SearchDue), new SearchDue(), _fullInterval);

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

    private sealed record SearchDue;

    private sealed record Found(IReadOnlyList<FullTenant> Full);
}
