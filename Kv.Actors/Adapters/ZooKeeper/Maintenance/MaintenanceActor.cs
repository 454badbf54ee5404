using Akka.Actor;
using Akka.Event;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Messaging;

namespace Kv.Actors.Adapters.ZooKeeper.Maintenance;

/// <summary>Runs the adapter's periodic work: the connections' timeouts, and the deletion of containers and TTL nodes.</summary>
internal sealed class MaintenanceActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _tickInterval = TimeSpan.FromMilliseconds(200);

    private readonly ConnectionServices _services;
    private readonly TreeMaintenance _tree;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private bool _isSweeping;

    public MaintenanceActor(ConnectionServices services)
    {
        (_services, _tree) = (services, new TreeMaintenance(services));
        Receive<Due>(due => Run(due.Job));
        Receive<Done>(done =>
        {
            _isSweeping = false;
            if (done.Failure is not (null or OperationCanceledException))
            {
                _log.Warning("maintenance of ZooKeeper's tree has failed and will be retried: {0}", done.Failure.Message);
            }
        });
    }

    private enum Job
    {
        Connections,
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
        }
        else if (!_isSweeping)
        {
            _isSweeping = true;
            _tree.SweepAsync().PipeTo(Self, success: static () => new Done(null), failure: static failure => new Done(failure));
        }
    }

    private sealed record Due(Job Job);

    private sealed record Done(Exception? Failure);
}
