using Akka.Actor;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Messaging;
using Kv.Actors.Replication;
using Kv.Actors.Requests;

namespace Kv.Actors.ContinuousBackup;

/// <summary>Uploads the member's changes to a bucket or directory, if the settings name one.</summary>
internal sealed class ContinuousBackupFeature : NodeFeature
{
    /// <summary>The time that a stopping member waits for its last upload.</summary>
    private static readonly TimeSpan _flushTimeout = TimeSpan.FromSeconds(3);

    private readonly RunningCore _node;
    private readonly BackupSource? _source;
    private readonly LogUploader? _uploader;
    private readonly BackupExchange _exchange;
    private readonly CancellationToken _stopping;
    private readonly long _startTime;
    private IActorRef? _actor;
    private volatile BackupFailures _failures = new(Error: null, NotDeleted: null);

    /// <summary>Creates the feature without contacting the store.</summary>
    /// <param name="stopping">Cancelled when the node stops.</param>
    public ContinuousBackupFeature(RunningCore node, CancellationToken stopping)
    {
        (_node, _stopping) = (node, stopping);
        var setup = node.Setup;
        var peers = new PeerBackups();
        if (setup is not { BackupStore: { } store, Member.AppliedLog: { } log })
        {
            _exchange = new BackupExchange(node, peers, source: null, uploader: null);
            return;
        }

        _source = new BackupSource(setup.Settings.ContinuousBackup, store, setup.Host.Disk, setup.Member, setup.Shared)
        {
            Log = log,
            Peers = peers,
            ReadLinearizableAsync = async cancel => await node.Reads.LinearizableAsync(cancel).ConfigureAwait(false) is { Ok: true } read ? read.Value : null,
            CheckpointAsync = CheckpointAsync,

            // A cancelled delay would continue on the thread pool, which a simulation cannot repeat.
            DelayAsync = (time, cancel) => Task.Delay(time, setup.Shared.Clock, CancellationToken.None).WaitAsync(cancel),
        };
        (_uploader, _startTime) = (new LogUploader(_source), _source.Time);
        _exchange = new BackupExchange(node, peers, _source, _uploader);
        PastStates = new PastStates(_source, ScratchDirectory.ForPastStates(setup.Settings.DataDir), () => _uploader.Tip, stopping);
    }

    /// <summary>The earlier states in the backup; null without one.</summary>
    public IPastStates? PastStates { get; }

    /// <summary>The state of the backup as of now; null without one.</summary>
    public ContinuousBackupStatus? Status
    {
        get
        {
            if (_source is not { } source)
            {
                return null;
            }

            var tip = _uploader!.Tip;
            var next = (tip?.End?.Index ?? 0) + 1;

            // A write that is no longer in memory is counted from the earliest time at which it can have been made.
            var lag = source.Root.AppliedIndex < next ? 0
                : source.Time - (source.Log.FindLast(next, entry => entry.Index == next)?.Time ?? tip?.End?.Time ?? _startTime);
            var location = tip is null ? source.Store.Location : $"{source.Store.Location}/{tip.Timeline}";
            var check = source.Checks.Of(tip?.Timeline);
            var failures = _failures;
            return new ContinuousBackupStatus(location, tip?.End, TimeSpan.FromMilliseconds(Math.Max(0, lag)), failures.Error)
            {
                Verified = check?.Verified,
                VerifiedAge = TimeSpan.FromMilliseconds(Math.Abs(source.Time - (check?.Verified?.CompleteAt ?? 0))),
                Check = check?.Stored.Sequence ?? 0,
                NotDeleted = failures.NotDeleted,
                Disagreements = _exchange.Disagreements,
            };
        }
    }

    /// <inheritdoc/>
    public override void Start()
    {
        DeleteDownload(ScratchDirectory.ForRestore(_node.Setup.Settings.DataDir));
        DeleteDownload(ScratchDirectory.ForPastStates(_node.Setup.Settings.DataDir));
        _exchange.Serve();
        var metrics = _node.Setup.Shared.Metrics.ContinuousBackup;
        metrics.DisagreeingMembers.From(() => _exchange.Disagreements.Count);
        if (_source is not { } source)
        {
            return;
        }

        _stopping.Register(source.Store.Dispose);
        metrics.NewestWrite.From(() => (_uploader!.Tip?.End?.Time ?? 0) / 1000.0);
        metrics.Lag.From(() => Status!.Lag.TotalSeconds);
        metrics.VerifiedWrite.From(() => (Status!.Verified?.Position.Time ?? 0) / 1000.0);
        metrics.VerifiedRevision.From(() => Status!.Verified?.Position.Revision ?? 0);
        metrics.VerifiedAge.From(() => Status!.VerifiedAge.TotalSeconds);
        metrics.Failing.From(() => _failures.Error is null ? 0 : 1);
        metrics.RetentionFailing.From(() => _failures.NotDeleted is null ? 0 : 1);
        metrics.BufferBytes.From(() => source.Log.Bytes);
        _actor = _node.TopLevel.Start(
            ActorProps.Of(() => new ContinuousBackupActor(source, _uploader!, _exchange, failures => _failures = failures, _stopping)), "continuous-backup");
    }

    /// <summary>Uploads the last changes, so that a cluster that is stopped can be restored elsewhere without a loss.</summary>
    public override async Task StopAsync()
    {
        if (_actor is null || !_uploader!.HasPending || _node.Setup.Ended.Task.IsCompleted)
        {
            return;
        }

        var done = _node.Setup.Shared.Executor.Promise();
        _actor.Tell(new ContinuousBackupActor.Flush(done), ActorRefs.NoSender);
        try
        {
            await done.Task.WaitAsync(_flushTimeout, _node.Setup.Shared.Clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            _node.Logger(nameof(ContinuousBackupFeature)).Warning("stopping although the last changes may not have been uploaded: {0}", Status!.Location);
        }
    }

    /// <summary>Deletes the files that a crash may have left. They may belong to another user, who ran <c>recover</c>.</summary>
    private void DeleteDownload(string directory)
    {
        try
        {
            ScratchDirectory.Clear(_node.Setup.Host.Disk, directory);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _node.Logger(nameof(ContinuousBackupFeature)).Warning("temporary files cannot be deleted: {0} reason {1}", directory, failure.Message);
        }
    }

    private Task CheckpointAsync(CancellationToken cancel)
    {
        var done = _node.Setup.Shared.Executor.Promise();
        _node.Actors.Raft.Tell(new RaftCommand.Checkpoint(done), ActorRefs.NoSender);
        return done.Task.WaitAsync(cancel);
    }
}
