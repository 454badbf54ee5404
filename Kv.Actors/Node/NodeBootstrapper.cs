using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Streams;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Bootstrap;
using Kv.Actors.Extensions;
using Kv.Actors.Lease;
using Kv.Actors.Lineages;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Monitoring;
using Kv.Actors.Remoting;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Node;

/// <summary>Starts a member: settings, data directory, connections, log, identity, actors, in this order. A step that fails undoes those before it.</summary>
internal sealed class NodeBootstrapper
{
    /// <summary>Timeout of one attempt to reach a member, beyond an election timeout; as in etcd.</summary>
    private static readonly TimeSpan _connectPause = TimeSpan.FromSeconds(1);

    /// <summary>Pause between two attempts to lock the data directory.</summary>
    private static readonly TimeSpan _lockPause = TimeSpan.FromMilliseconds(200);

    /// <summary>Bytes of the log that a start may have read and not yet applied.</summary>
    private const long MaxReadAheadBytes = 64 << 20;

    private readonly HostServices _host;
    private readonly NodeMetrics _metrics;
    private KvSettings _settings;
    private readonly ActorSystemPlan _systems;
    private readonly IDisk _disk;
    private readonly DiskWait _wait;
    private readonly ValuePlacement _values;
    private bool _hasServed;                                   // the last start found out that the member has lost its data
    private string? _unusable;                                 // why the member cannot go on with the data that are there
    private bool _isGivenUp;                                   // a marker file says so: the cluster has better data
    private MigratedEtcdData? _migrated;
    private string? _forcedBefore;
    private DataDirectory _directory = null!;                  // the first step opens it
    private CheckpointPreload? _preload;
    private IncarnationFile? _incarnationFile;
    private PeerTransport? _transport;
    private ActorSystem? _system;
    private TopLevelActors? _topLevel;

    private NodeBootstrapper(Config config, ActorSystem? given, NodeMetrics metrics, HostServices host)
    {
        (_host, _metrics, _wait) = (host, metrics, new DiskWait(host.Clock));
        _settings = KvSettings.Read(config);
        _systems = new ActorSystemPlan(config, _settings, given, host);
        _disk = _settings.UnsafeNoFsync ? new UnsyncedDisk(host.Disk) : host.Disk;
        _values = new ValuePlacement(_disk, _settings.ValueMemoryBytes);
    }

    /// <summary>Merges HOCON texts, the strongest first, over the defaults.</summary>
    public static Config Merge(IReadOnlyList<string> hocon) =>
        hocon.Aggregate(ConfigurationFactory.Empty, static (sum, text) => sum.WithFallback(HoconText.Parse(text))).WithFallback(ReferenceConfig.Load());

    /// <summary>Creates the configuration of an actor system that is to have a node: see <see cref="KvNode.ConfigFor"/>.</summary>
    public static Config ConfigFor(IReadOnlyList<string> hocon)
    {
        var config = Merge(hocon);
        var settings = KvSettings.Read(config);
        return ReferenceConfig.ForHost(settings, config).WithFallback(ExtensionDispatcher.Defaults(ExtensionLoader.Load(settings.Extensions, settings.ExtensionDir)));
    }

    /// <summary>Starts a member.</summary>
    /// <param name="config">All settings.</param>
    /// <param name="given">The actor system that it runs in; null makes one.</param>
    /// <param name="metrics">The metrics that it updates.</param>
    /// <param name="host">The disk, clock, network and threads that it uses.</param>
    public static async Task<KvNode> StartAsync(Config config, ActorSystem? given, NodeMetrics metrics, HostServices host)
    {
        var bootstrapper = new NodeBootstrapper(config, given, metrics, host);
        try
        {
            return await bootstrapper.StartAsync().ConfigureAwait(false);
        }
        catch
        {
            await bootstrapper.UndoAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<KvNode> StartAsync()
    {
        UnreleasedFormat.Refuse(_disk, _settings.DataDir, _settings.WalDir);
        ReleaseFile.Check(_disk, _settings.DataDir);
        _migrated = EtcdDataMigration.Run(_disk, _settings, _host.Clock);
        _directory = await OpenDirectoryAsync().ConfigureAwait(false);
        _settings = ForcedCluster.Settle(_disk, _settings, out _forcedBefore);
        _settings = _host.IsCopy ? _settings with { ForceNewCluster = true } : _settings;
        RefuseMarked();
        var identity = ReadIdentity();
        if (identity is not null)
        {
            RestoredBackup.End(_disk, _directory);             // where a crash came before that
        }
        else if (_unusable is null)
        {
            RestoredBackup.SetUnfinishedAside(_disk, _settings, _directory);
        }

        _preload = _unusable is not null ? null : CheckpointPreload.Begin(_disk, _directory.SnapPath, RaftActor.Id, _values, _host.Executor);
        _transport = OpenTransport();
        if (_transport is not null)
        {
            _systems.ConnectCluster(_transport);
        }

        var listening = _transport is null ? Task.CompletedTask : Task.Run(_transport.ListenAsync);
        _system = _systems.OpenSystem(_transport);
        var transport = _host.Transport ?? _transport ?? (IPeerTransport)new NoPeerTransport();
        transport.Attach(_system);   // first, as a simulation needs the system to notice its end
        await listening.ConfigureAwait(false);
        _ = _system.Materializer();  // its supervisor starts in a turn of its own, and the first stream would hold up its thread for that
        ConnectStorage(_system);
        (identity, var incarnations, var incarnationFile) = await IdentifyAsync(_system, transport, identity).ConfigureAwait(false);
        var setup = Compose(identity, incarnations, incarnationFile, transport);
        _transport?.Status = setup.Member.Status;
        transport.Identify(identity.Cluster, identity.Member, incarnations.Current);
        _topLevel = new TopLevelActors(_system);
        _topLevel.Start(ActorProps.Of(() => new NodeSupervisorActor(setup)), "node");
        var node = new KvNode(_system, _systems, setup, await setup.Started.Task.ConfigureAwait(false), _directory, _topLevel);
        node.Start();
        return node;
    }

    /// <summary>Whether the cluster may take this member in again without its data.</summary>
    private bool MayRejoin => _settings.ManagesMembers && !_settings.ForceNewCluster;

    /// <summary>Refuses a directory that waits for an operator.</summary>
    private void RefuseMarked()
    {
        SetAsideData.RefuseInterrupted(_disk, _directory);
        SetAsideData.Complete(_disk, _directory);              // a repair that a crash interrupted
        if (!_settings.ForceNewCluster)
        {
            SplitMarker.Check(_disk, _directory.Root);
        }
    }

    /// <summary>Reads who this member is; null at a first start, and if it cannot go on as that member.</summary>
    private MemberIdentity? ReadIdentity()
    {
        _hasServed = UnusableData.DiscardFounding(_disk, _directory);
        if (MayRejoin && UnusableData.ReasonIn(_disk, _directory.Root) is { } reason)
        {
            (_unusable, _isGivenUp) = (reason, true);
            return null;
        }

        try
        {
            var identity = IdentityFile.Read(_disk, _directory.Root);
            if (identity is not { Removed: true } || _settings.ForceNewCluster)
            {
                if (identity is not null && !_settings.ForceNewCluster)
                {
                    ForeignData.RefuseOtherMember(identity, _settings);
                }

                return identity;
            }

            _unusable = $"{_directory.Root} holds the data of a member that was removed from the cluster";
            return MayRejoin ? null : throw new InvalidDataException(
                $"{NodeExitReason.Removed.Reason}; the data-dir used by this member must be removed: {_directory.Root}. Set it aside, as it may hold what the others lack: "
                + $"{RecoveryAdvice.SetAside(_directory.Root, _directory.WalPath, "removed")}. To have the member join again: {RecoveryAdvice.Join(_settings.Name, _settings.AdvertisePeerUrls)}. "
                + "If the other members are lost and this is the last copy, run kvactors recover here");
        }
        catch (DamagedFileException damaged) when (MayRejoin)
        {
            _unusable = damaged.Message;
            return null;
        }
        catch (DamagedFileException) when (_settings.ForceNewCluster)
        {
            return null;                                       // the flags name the member
        }
    }

    /// <summary>Opens the data directory; while another process has it, such as the member's last run that still stops, it is tried again until the time for that is over.</summary>
    private async Task<DataDirectory> OpenDirectoryAsync()
    {
        var began = _host.Clock.GetTimestamp();
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                return DataDirectory.Open(_disk, _settings.DataDir, _settings.WalDir, _settings.ForceNewCluster);
            }
            catch (DiskLockedException locked) when (_host.Clock.GetElapsedTime(began) < _settings.DataDirWait && !_host.Stopping.IsCancellationRequested)
            {
                if (isFirst)
                {
                    _host.WaitsForDirectory?.Invoke(locked, _settings.DataDirWait);
                }
            }

            await Task.Delay(_lockPause, _host.Clock).ConfigureAwait(false);
        }
    }

    /// <summary>Creates the transport to other members over the peer URLs; null for a node without any, or with a transport of its own.</summary>
    private PeerTransport? OpenTransport()
    {
        if (_host.Transport is not null || _settings.ListenPeerUrls.Count == 0)
        {
            return null;
        }

        var network = _host.Network ?? throw new InvalidDataException(
            "A setting cannot be used: kv.peer.listen-urls names URLs, but this node was started without a network; [] is nowhere");
        return new PeerTransport(network(_settings), _settings.Peers, _connectPause + _settings.ElectionTimeout, _host.Clock);
    }

    private void ConnectStorage(ActorSystem system)
    {
        var storage = StorageExtension.For(system);
        (storage.Disk, storage.Executor, storage.Clock) = (_disk, _host.Executor, _host.Clock);
        storage.ReplayThrottle = _host.Executor.HasThreads ? new ReplayThrottle(RaftActor.Id, MaxReadAheadBytes) : null;
        (storage.WalObserver, storage.CheckpointObserver) = (new WalObserver(_metrics, _wait, system), new CheckpointMetrics(_metrics));
        if (_forcedBefore is not null)
        {
            Logging.GetLogger(system, nameof(KvNode)).Warning("{0}", _forcedBefore);
        }

        if (_migrated is { } taken)
        {
            Logging.GetLogger(system, nameof(KvNode)).Info(
                "took over a data directory of etcd's, whose files keep their places with {0} behind their names: index {1} term {2} revision {3} keys {4} leases {5}",
                DataDirectory.AsideSuffix, taken.Index, taken.Term, taken.Revision, taken.Keys, taken.Leases);
        }
    }

    /// <summary>Opens the log, begins a new incarnation, and finds out who this member is when it has never run before.</summary>
    private async Task<(MemberIdentity Identity, IncarnationRecord Incarnations, IncarnationFile File)> IdentifyAsync(ActorSystem system, IPeerTransport transport, MemberIdentity? identity)
    {
        var log = Logging.GetLogger(system, nameof(MemberBootstrap));
        if (identity is not null && !_settings.ForceNewCluster)
        {
            await ForeignData.RefuseOtherClusterAsync(identity, _settings, Ask(Incarnation.From(_host.Clock))).ConfigureAwait(false);
        }

        var (logAfter, isNameless) = OpenStorage(system, identity);
        if (_unusable is not null)
        {
            identity = await RejoinAsync(Ask(Incarnation.From(_host.Clock)), _unusable, log).ConfigureAwait(false);
            (logAfter, isNameless) = StorageVerifier.Open(system, _settings, _directory, identity);
        }

        var stored = identity;
        var file = _incarnationFile = IncarnationFile.Begin(_disk, _directory, isFirst: identity?.Log is null && !isNameless, _host.Clock, _host.Executor, out var incarnations);
        if (incarnations.Doubt is not null && !_host.IsCopy)
        {
            Logging.GetLogger(system, nameof(KvNode)).Warning("this member may have forgotten what it voted for and acknowledged: {0}: run {1}", incarnations.Doubt, incarnations.Current.Value);
        }

        if (!file.NoticesCopies && !_host.IsCopy)
        {
            Logging.GetLogger(system, nameof(KvNode)).Warning(
                "the file system does not tell when a file was made, so this member cannot notice by itself that its directory was restored from a copy of its files; "
                + "the other members do if they have heard of a later run or mark of it: {0}", _directory.Root);
        }

        string? doubt = null;
        if (identity is null && !isNameless)
        {
            DropForce();
            (identity, doubt, var plan) = await new MemberBootstrap(_settings, Ask(incarnations.Current), _host, log).RunAsync(_hasServed).ConfigureAwait(false);
            if (plan is not null)
            {
                (identity, logAfter) = (Restore(plan), FoundingCheckpoint.SequenceNr);
            }
        }
        else if (_settings.ForceNewCluster)
        {
            identity = Force(identity);
        }

        doubt ??= identity is { Log: null, MayHaveServed: true } ? IncarnationRecord.LateStart : null;
        if (doubt is not null && incarnations.Doubt is null)
        {
            incarnations = incarnations with { Doubt = doubt };
            await file.SaveAsync(incarnations).ConfigureAwait(false);
        }

        var logId = StorageExtension.For(system).Log!.Wal.LogId;
        identity = identity!.Log == logId ? identity : identity with { Log = logId, LogAfter = logAfter };
        if (identity != stored)
        {
            IdentityFile.Write(_disk, _directory.Root, identity);
            RestoredBackup.End(_disk, _directory);
        }

        return (identity, incarnations, file);

        PeerQuestions Ask(Incarnation run) => new(_settings, system, transport, run, _host);
    }

    /// <summary>Ends the force of a member without data, so that a flag left in place cannot act on the data that it is about to get.</summary>
    private void DropForce()
    {
        if (_host.IsCopy)
        {
            throw new DirectoryNotFoundException("this member holds no data");
        }

        if (_settings.ForceNewCluster)
        {
            ForcedCluster.Done(_disk, _settings);
            _settings = _settings with { ForceNewCluster = false };
        }
    }

    /// <summary>Returns the identity of a forced start. If the data does not say whose it is, the flags do; a copy that is only read needs no true id.</summary>
    private MemberIdentity Force(MemberIdentity? identity)
    {
        if (_host.IsCopy)
        {
            return identity ?? new MemberIdentity(new NodeId(1), new ClusterId(1), [], []);
        }

        identity ??= MemberBootstrap.CreateFounder(_settings) with { Lineage = Lineage.None };
        var basis = LineageAgreement.Draw(_host.Seed, identity.Member, Incarnation.From(_host.Clock));
        return ForcedCluster.Begin(_disk, _settings, identity, basis, _host.Clock.GetUtcNow());
    }

    /// <summary>Opens the log, unless the member's data are known to be of no use, or turn out to be so.</summary>
    private (long LogAfter, bool IsNameless) OpenStorage(ActorSystem system, MemberIdentity? identity)
    {
        if (_host.SalvagesLog)
        {
            StorageVerifier.Salvage(system, _directory);
        }

        try
        {
            return _unusable is null ? StorageVerifier.Open(system, _settings, _directory, identity) : default;
        }
        catch (StorageException lost) when (MayRejoin && lost is LostStateException or MissingLogException or DamagedFileException)
        {
            _unusable = lost is LostStateException { What: var what } ? what : lost.Message;
            return default;
        }
    }

    /// <summary>Has the cluster admit this member again, and then sets aside the data that it cannot use.</summary>
    private async Task<MemberIdentity> RejoinAsync(PeerQuestions peers, string reason, ILoggingAdapter log)
    {
        _preload?.Drop();
        _preload = null;
        var old = UnusableData.IdentityIn(_disk, _directory.Root);
        SetAsideData.RequireRoom(_disk, _directory, old?.Lineage ?? Lineage.None);
        peers.Add(old?.Members ?? []);
        var identity = await new Readmission(_settings, peers, _host, log).RunAsync(reason, _isGivenUp ? null : old).ConfigureAwait(false);
        SetAsideData.DeleteReplicated(_disk, _directory, identity.Lineage);
        SetAsideData.SetAside(_disk, _directory);
        IdentityFile.Write(_disk, _directory.Root, identity);
        return identity;
    }

    /// <summary>Begins a new cluster with a backup, and returns this member's identity in it.</summary>
    private MemberIdentity Restore(RestorePlan plan)
    {
        var log = Logging.GetLogger(_system!, nameof(KvNode));
        var restored = RestoredBackup.Read(_disk, plan, LineageOrigin.RestoreAtStart, [], _settings.RestoreBumpsRevision ? 0 : null, _host.Clock);
        RestoredBackup.Begin(_disk, _directory);
        restored.Save(_disk, _directory.SnapPath, _host.Clock);
        if (plan.Damaged.Count > 0)
        {
            log.Warning("newer backups are damaged and were passed over: {0}", string.Join(", ", plan.Damaged));
        }

        log.Info("restored a backup: {0} revision {1} keys {2}", plan.Backup.Path, restored.Revision, restored.Keys);
        log.Info("the restored cluster has these members: {0}", string.Join(", ", plan.Members.Select(static member => member.Label)));
        if (plan.Note is { } note)
        {
            log.Warning("{0}", note);
        }

        return restored.Identity;
    }

    private NodeSetup Compose(MemberIdentity identity, IncarnationRecord incarnations, IncarnationFile file, IPeerTransport transport)
    {
        var (clock, executor) = (_host.Clock, _host.Executor);
        var machine = new StateMachine(identity.Member, _settings.QuotaBytes);
        _values.Log = new LoggedValues(_directory.WalPath, StorageExtension.For(_system!).Log!.Wal, RaftActor.Id);
        var member = new MemberState(
            new NodeStatus(identity.Member, identity.Cluster) { Lineage = identity.Lineage },
            new PublishedState(machine.Root, executor),
            // Numbered from the incarnation, and not from the time: a clock that was set back must not give the same ids again.
            new ProposalTable(identity.Member, (long)incarnations.Current.Value, _settings.MaxWaitingProposals),
            new PeerConnectivity(),
            new ReceivedSnapshots(_disk, _directory.SnapPath) { Values = _values });
        member.Status.WaitForData(() => LineageAgreement.IsCurrent(member.PublishedState.Current, member.Status.Lineage, identity.Member));
        var setup = new NodeSetup(_settings, member, new SharedServices(clock, executor, _metrics), _host)
        {
            Identity = identity,
            Incarnations = incarnations,
            IncarnationFile = file,
            Machine = machine,
            Preload = _preload,
            Proposer = new Proposer(member.Waiting, member.Status, member.PublishedState, _settings.QuotaBytes, _settings.MaxRequestBytes, _settings.MinLeaseTtlSeconds, clock) { EventQuotaBytes = _settings.EventQuotaBytes },
            Tokens = new SimpleTokens(_settings.Auth.TokenLife),
            Lessor = new SynchronizedLessor(clock, _settings.Lessor),
            DiskWait = _wait,
            Transport = transport,
            HasExtensionRemoting = _systems.HasExtensionRemoting,
        };
        _values.ReadFailed = failure => setup.Ended.TrySetResult(NodeExitReason.ValueLost(failure.Message));
        return setup;
    }

    private async Task UndoAsync()
    {
        if (_system is not null)
        {
            await (_systems.OwnsSystem ? _system.Terminate() : _topLevel?.StopAsync() ?? Task.CompletedTask).ConfigureAwait(false);
            StorageExtension.For(_system).TakeLog()?.Dispose();
        }

        if (_transport is not null)
        {
            await _transport.DisposeAsync().ConfigureAwait(false);
        }

        _incarnationFile?.Dispose();
        _directory?.Dispose();
    }
}
