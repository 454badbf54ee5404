using Kv.Actors.Bootstrap;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Requests;

namespace Kv.Actors.Replicas;

/// <summary>The duties of a replica (<c>kv.cluster.replica</c>): it registers with the cluster, measures its lag, and stops if its data differs.</summary>
/// <param name="stopping">Cancelled when the node stops.</param>
internal sealed class ReplicaFeature(RunningCore node, CancellationToken stopping) : NodeFeature
{
    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(1);

    private readonly NodeSetup _setup = node.Setup;
    private readonly ReplicaLag _lag = new();

    /// <summary>The age of this replica's data in seconds; infinite if it is unknown, and 0 on other members.</summary>
    public double LagSeconds => _setup.Member.Status.Raft.IsReplica ? Lag?.TotalSeconds ?? double.PositiveInfinity : 0;

    /// <summary>The age of this replica's data; null if it is unknown.</summary>
    public TimeSpan? Lag => _lag.Reached(_setup.Member.Status.AppliedIndex) is { } point ? MonotonicTime.Now(_setup.Shared.Clock).Since(point.Time) : null;

    /// <inheritdoc/>
    public override void Start()
    {
        _setup.Shared.Metrics.ReplicaLag.From(() => LagSeconds);
        if (!_setup.Settings.IsReplica || _setup.Host.IsCopy)
        {
            return;
        }

        _setup.Handlers.Serve(PeerRpc.ReplicaDiffers, _ => _setup.Shared.Executor.Run("replica differs", GiveUp, CancellationToken.None));
        ResumeLag();
        var raft = node.Actors.Raft;
        node.TopLevel.Start(ActorProps.Of(() => new ReplicaLagActor(_setup, raft, _lag)), "replica-lag");
    }

    /// <summary>Records a new replica, or stops one that lacks its setting. The caller has just published the member, so the state is recent.</summary>
    /// <returns>None, or <see cref="KvError.Stopped"/> if the node has ended.</returns>
    public async Task<KvError> RegisterAsync()
    {
        var isWanted = _setup.Settings.IsReplica;
        var self = _setup.Member.PublishedState.Current.Members.Find(_setup.Identity.Member);
        var log = node.Logger(nameof(ReplicaFeature));
        if (isWanted && self is { IsLearner: false })
        {
            log.Warning("--replica is ignored, because this member is a voter. Remove the flag, or the member returns as a replica if it loses its data");
        }

        if (self is not { IsLearner: true } || self.IsReplica == isWanted)
        {
            return KvError.None;
        }

        if (!isWanted)
        {
            // As a plain learner it would count towards the cluster size, and could raise alarms.
            _setup.Ended.TrySetResult(new NodeExitReason(
                $"this member is a replica: start it with --replica. To make it a voter, then run: etcdctl member promote {self.Id}"));
            return KvError.Stopped;
        }

        var registration = new ReplicaRegistration(_setup, node.Actors);
        var logged = "";
        while (await registration.RegisterAsync().ConfigureAwait(false) is { } obstacle)
        {
            if (obstacle.IsLasting)
            {
                _setup.Ended.TrySetResult(new NodeExitReason(obstacle.Reason));
            }

            if (obstacle.IsLasting || stopping.IsCancellationRequested)
            {
                return KvError.Stopped;
            }

            if (obstacle.Reason != logged)
            {
                logged = obstacle.Reason;
                log.Warning("this replica waits to be registered: {0}", logged);
            }

            await Task.Delay(_retryPause, _setup.Shared.Clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        log.Info("this member is now a replica");
        return KvError.None;
    }

    /// <summary>Continues with the last run's point, so that the lag is known without a leader. A future time means that the clock was changed.</summary>
    private void ResumeLag()
    {
        var clock = _setup.Shared.Clock;
        if (ReplicaFile.TryRead(_setup.Host.Disk, _setup.Settings.DataDir, _setup.Identity.Member) is { } saved && saved.Time <= clock.GetUtcNow())
        {
            var age = clock.GetUtcNow() - saved.Time;
            _lag.Add(new ReplicaLag.Point(saved.Index, MonotonicTime.Now(clock).Plus(-age)));
        }
    }

    private PeerReply GiveUp()
    {
        if (!_setup.Member.Status.Raft.IsReplica)
        {
            return new PeerReply(KvError.NotCapable, default); // promoted meanwhile, so the leader's next comparison raises the alarm
        }

        var reason = NodeExitReason.ReplicaDiffers(_setup.Identity.Member, _setup.Settings);
        try
        {
            UnusableData.Mark(_setup.Host.Disk, _setup.Settings.DataDir, "its data differs from that of the voters");
        }
        catch (IOException failure)
        {
            reason = new NodeExitReason($"the data of this replica differs from that of the voters, and the marker could not be written: {failure.Message}");
        }

        _setup.Member.HasGivenUp = true;
        _setup.Ended.TrySetResult(reason);
        return default;
    }
}
