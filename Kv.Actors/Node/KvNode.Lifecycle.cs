using Akka.Actor;
using Akka.Event;
using Kv.Actors.Bootstrap;
using Kv.Actors.Dispatch;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;

namespace Kv.Actors.Node;

/// <content>The order in which a member's features start, and in which the member stops.</content>
public sealed partial class KvNode
{
    /// <summary>The time for which a stop waits for a running checkpoint. The disk may hang, and the log has all of its data.</summary>
    private static readonly TimeSpan _checkpointWait = TimeSpan.FromSeconds(5);

    /// <summary>The time for which a stop waits for each of its last two writes. Without them, the next start is like one after a crash.</summary>
    private static readonly TimeSpan _lastWriteWait = TimeSpan.FromSeconds(2);

    /// <summary>The time for which a stop waits for the repair of damaged files. It is less than the time after which service managers kill.</summary>
    private static readonly TimeSpan _repairWait = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan _deletionPoll = TimeSpan.FromMilliseconds(10);

    /// <summary>Returns the path of a file that the next start needs, and that was deleted or moved; null if there is none. It blocks on the disk.</summary>
    /// <exception cref="UnauthorizedAccessException">This process may no longer read a folder.</exception>
    internal string? FindMissingFile()
    {
        var disk = StorageExtension.For(System).Disk;
        if (!List($"{Settings.DataDir}/member").Contains(DataLayout.Identity))
        {
            return DataLayout.PathOf(Settings.DataDir, DataLayout.Identity);
        }

        if (!List(_directory.WalPath).Any(static name => name.EndsWith(".kvwal", StringComparison.Ordinal)))
        {
            return $"{_directory.WalPath}/*.kvwal";
        }

        var needed = _setup.Member.Checkpoints.Segments.Newest.Select(static segment => segment.Name).ToList();
        return needed.Except(List(_directory.SnapPath)).Select(name => $"{_directory.SnapPath}/{name}").FirstOrDefault();

        // Unlike a test for a file, a listing tells a missing folder from a forbidden one.
        IReadOnlyList<string> List(string folder)
        {
            try
            {
                return disk.List(folder);
            }
            catch (DirectoryNotFoundException)
            {
                return [];
            }
        }
    }

    /// <summary>Starts the features, and begins to answer other members' calls.</summary>
    internal void Start()
    {
        _parts.ServePeers();
        NodeGauges.Connect(this, StorageExtension.For(System).Disk, _directory, _setup.Member.Checkpoints.Segments);
        Attach(System);
        if (_setup.Host.Akka is { } side)
        {
            Attach(side.System);
        }

        // However the node ends, callers must not wait for actors that have stopped.
        Ended.ContinueWith(_ => Refuse(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        foreach (var feature in _features)
        {
            feature.Start();
        }
    }

    /// <summary>
    /// Waits for a leader and publishes this member's name, client URLs and API version to the cluster. Then the member is ready, and its extensions start.
    /// </summary>
    /// <returns>None, or why the member could not be published. It never times out: replaying a long log or waiting for a majority may take long.</returns>
    public Task<KvError> PublishAsync() => _setup.Shared.Executor.Detach(PublishMemberAsync());

    private async Task<KvError> PublishMemberAsync()
    {
        foreach (var feature in _features)
        {
            if (await feature.BeforePublishAsync().ConfigureAwait(false) is var failed and not KvError.None)
            {
                return failed;
            }
        }

        var publication = new KeyPublication(_setup);
        if (await publication.PublishAsync().ConfigureAwait(false) is var error and not KvError.None)
        {
            return error;
        }

        _setup.Member.IsPublished = true;
        (_setup.Transport as PeerTransport)?.OnCheck = publication.Check;
        Status.ServedBefore = PublishedState.Current.AppliedIndex;     // its entry follows all that were committed before this run
        if (await Replica.RegisterAsync().ConfigureAwait(false) is var refused and not KvError.None)
        {
            return refused;
        }

        if (Settings.ForceNewCluster)
        {
            ForcedCluster.Done(_setup.Host.Disk, Settings);
        }

        foreach (var feature in _features)
        {
            feature.AfterPublish();
        }

        return KvError.None;
    }

    /// <summary>
    /// Leaves the cluster if it was scaled down, transfers leadership, stops every part and waits. Callers that still wait get <see cref="KvError.Stopped"/>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        WriteReleaseFile();                                    // before the first await: a simulation cannot repeat work on the thread pool
        var storage = StorageExtension.For(System);
        foreach (var feature in _features)
        {
            await feature.StopAsync().ConfigureAwait(false);
        }

        // Extensions stop in two steps: first while their last writes still succeed, and again when their waiting requests have failed.
        var haveEnded = await _extensions.StopExtensionsAsync(isLast: false).ConfigureAwait(false);
        if (!Ended.IsCompleted)
        {
            await TransferLeadershipOnShutdownAsync().ConfigureAwait(false);
        }

        await FinishRepairAsync().ConfigureAwait(false);
        var wasRunning = !_stopping.IsCancellationRequested;
        Refuse();
        haveEnded = haveEnded || await _extensions.StopExtensionsAsync(isLast: true).ConfigureAwait(false);
        if (wasRunning)
        {
            await RecordStopAsync().ConfigureAwait(false);
        }

        if (_ownsSystem && haveEnded)
        {
            await System.Terminate().ConfigureAwait(false);
        }
        else
        {
            await _parts.TopLevel.StopAsync(leftBehind: haveEnded ? null : _extensions.Supervisor).ConfigureAwait(false);
            _ = _ownsSystem ? System.Terminate() : Task.CompletedTask;             // not awaited: a blocked extension would delay it
        }

        if (_setup.Transport is IAsyncDisposable transport)
        {
            await transport.DisposeAsync().ConfigureAwait(false);
        }

        await _setup.IncarnationFile.DrainAsync(_setup.Shared.Clock).ConfigureAwait(false);        // before another process can lock the directory
        _setup.IncarnationFile.Dispose();
        await UnlockAfterAsync(storage.UnfinishedSaves).ConfigureAwait(false);
    }

    /// <summary>Ends the node after a failure outside its actors. It takes no further part in the cluster; its owner still disposes it.</summary>
    internal void Fail(NodeExitReason reason)
    {
        _setup.Ended.TrySetResult(reason);
        System.Stop(_parts.Actors.Raft);
        System.Stop(_parts.Actors.Store);
    }

    /// <summary>Writes the checkpoints that known damage needs, while this process still has the data that the next start could not read.</summary>
    private async Task FinishRepairAsync()
    {
        var checkpoints = _setup.Member.Checkpoints;
        if (_stopping.IsCancellationRequested || _setup.Host.IsCopy || !checkpoints.UsesSegments(PublishedState.Current) || !IsUnrepaired())
        {
            return;
        }

        var clock = _setup.Shared.Clock;
        using var limit = new CancellationTokenSource(_repairWait, clock);
        try
        {
            while (IsUnrepaired())
            {
                var step = WantsCheckpoint() ? CheckpointAsync(limit.Token) : Task.Delay(_deletionPoll, clock, limit.Token);
                await step.ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            var reason = failure is IOException ? failure.Message : "the repair has not finished";
            Logging.GetLogger(System, nameof(KvNode)).Warning("stopping with a damaged file, so the next start may be refused: {0}", reason);
        }

        bool WantsCheckpoint() => checkpoints.Segments.WantsRepair(PublishedState.Current.Kv);

        bool IsUnrepaired() => WantsCheckpoint() || checkpoints.Segments.DamagedLog?.Exist == true;
    }

    /// <summary>Writes the commit index, and then records that the log has every write that this member has served.</summary>
    /// <remarks>The only voter needs no record: its next start commits the whole log.</remarks>
    private async Task RecordStopAsync()
    {
        if (Ended.IsCompleted || _setup.Host.IsCopy || !Status.HasReplayed || Status.Raft.IsSoleVoter)
        {
            return;
        }

        var clock = _setup.Shared.Clock;
        var stopped = Executor.Promise<IncarnationRecord>();
        Actors.Raft.Tell(new RaftCommand.Stop(stopped), ActorRefs.NoSender);
        Task written = Task.WhenAny(stopped.Task, Ended);
        await written.WaitAsync(_lastWriteWait, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (stopped.Task.IsCompleted)
        {
            var record = await stopped.Task.ConfigureAwait(false);
            await _setup.IncarnationFile.SaveAsync(record).WaitAsync(_lastWriteWait, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Unlocks the data directory when a checkpoint has ended, which would otherwise write and delete files beside the next node.</summary>
    private async Task UnlockAfterAsync(Task checkpoint)
    {
        if (checkpoint.IsCompleted || !Executor.HasThreads)    // a simulation cancels the work of a process that ends
        {
            Unlock();
            return;
        }

        var unlocked = checkpoint.ContinueWith(_ => Unlock(), TaskScheduler.Default);
        await unlocked.WaitAsync(_checkpointWait, _setup.Shared.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Unlock()
    {
        // Windows cannot move or delete a directory with open files. Elsewhere the states of a stopped node stay readable.
        if (OperatingSystem.IsWindows() && Executor.HasThreads)
        {
            _setup.Member.Checkpoints.Segments.Values?.OpenFiles.CloseAll();
        }

        _directory.Dispose();
    }

    /// <summary>Lets the actors of an actor system find this node.</summary>
    private void Attach(ActorSystem system)
    {
        NodeExtension.For(system).Node = this;
        foreach (var feature in _features)
        {
            feature.Attach(system);
        }
    }

    /// <summary>Records which release the data needs, for an older program that may be started here next.</summary>
    private void WriteReleaseFile()
    {
        try
        {
            ReleaseFile.Write(_setup.Host.Disk, _directory.Root, PublishedState.Current.DataVersion);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return;                                            // the disk may be full; an older program then stops when it reads the log
        }
    }

    /// <summary>Fails all waiting callers and refuses new ones, as stopped.</summary>
    private void Refuse()
    {
        _setup.Proposer.Close();
        Tenants.Scheduler.Close();
        _stopping.Cancel();
    }
}
