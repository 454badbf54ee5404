using Akka.Actor;
using Akka.Event;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Messaging;
using Kv.Actors.Tenants.Claims;

namespace Kv.Actors.Adapters.ZooKeeper.Maintenance;

/// <summary>Runs the adapter's periodic work: the connections' timeouts, compaction, and the deletion of containers and TTL nodes.</summary>
internal sealed class MaintenanceActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _tickInterval = TimeSpan.FromMilliseconds(200);

    private readonly ConnectionServices _services;
    private readonly TreeMaintenance _tree;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HashSet<Job> _running = [];

    public MaintenanceActor(ConnectionServices services)
    {
        (_services, _tree) = (services, new TreeMaintenance(services));
        Receive<Due>(due => Run(due.Job));
        Receive<Done>(done =>
        {
            _running.Remove(done.Job);
            if (done.Failure is not (null or OperationCanceledException))
            {
                _log.Warning("maintenance of ZooKeeper's tree has failed and will be retried: {0}", done.Failure.Message);
            }
        });
    }

    private enum Job
    {
        Connections,
        Compaction,
        Sweep,
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Job.Connections, new Due(Job.Connections), _tickInterval);
        Timers.StartPeriodicTimer(Job.Sweep, new Due(Job.Sweep), _services.Settings.SweepInterval);
    }

    private static async Task CompactAsync(TreeMaintenance tree, ILoggingAdapter log)
    {
        switch (await tree.CompactAsync().ConfigureAwait(false))
        {
            case (var revision, { } claim, var passed):
                log.Warning(
                    "compacted claimed history, because ZooKeeper's writes have nearly filled the store",
                    [("revision", revision), ("claimed-by", claim.Claimant)]);
                if (passed is { } large)
                {
                    log.Warning(EarlyCompaction.LargeChangeWarning, [("revision", revision), ("change-revision", large)]);
                }

                break;
            case (var revision, null, _):
                log.Info("compacted the store, because ZooKeeper's history exceeds kv.zookeeper.max-history-bytes", [("revision", revision)]);
                break;
        }
    }

    private void Run(Job job)
    {
        if (_services.Store.Stopping.IsCancellationRequested)
        {
            Context.Stop(Self);
        }
        else if (job == Job.Connections)
        {
            var now = _services.Now;
            Array.ForEach(_services.Dispatcher.Connections(), connection => connection.Tick(now));
            Run(Job.Compaction);
        }
        else if (_running.Add(job))
        {
            (job == Job.Sweep ? _tree.SweepAsync() : CompactAsync(_tree, _log))
                .PipeTo(Self, success: () => new Done(job, null), failure: failure => new Done(job, failure));
        }
    }

    private sealed record Due(Job Job);

    private sealed record Done(Job Job, Exception? Failure);
}
