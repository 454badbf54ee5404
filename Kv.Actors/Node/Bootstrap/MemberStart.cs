using Akka.Actor;
using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;

namespace Kv.Actors.Bootstrap;

/// <summary>The result of a start: the member's identity is durable, and its log is open.</summary>
/// <param name="Settings">The settings that the member runs with.</param>
/// <param name="Identity">The stored identity.</param>
/// <param name="Incarnations">The record of this run.</param>
/// <param name="IncarnationFile">Saves that record. The node disposes it.</param>
internal sealed record StartedMember(KvSettings Settings, MemberIdentity Identity, IncarnationRecord Incarnations, IncarnationFile IncarnationFile);

/// <summary>The second half of a start: gathers the remaining facts for <see cref="StartPlan.Decide"/>, and carries out the plan.</summary>
/// <remarks>The order of the writes matters: after a crash between any two of them, the next start must neither lose data nor begin a second cluster.</remarks>
internal sealed class MemberStart(LockedDirectory locked, IDisk disk, ActorSystem system, IPeerTransport transport, HostServices host)
{
    private readonly KvSettings _settings = locked.Settings;
    private readonly DataDirectory _directory = locked.Directory;
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, nameof(MemberStart));
    private DiskFacts _facts = locked.Facts;
    private PeerAnswers _answers = PeerAnswers.None;
    private (IncarnationFile File, IncarnationRecord Record)? _run;
    private FirstStartFacts? _firstStart;
    private EarlyDownload? _download;

    private FirstStartFacts FirstStart => _firstStart ?? throw new InvalidOperationException($"{nameof(StartStep.BeginWithoutData)} has not run");

    /// <summary>Gathers facts until there is a decision.</summary>
    public async Task<StartPlan> DecideAsync()
    {
        LogDirectory();
        while (true)
        {
            var plan = StartPlan.Decide(_facts, _settings, _answers);
            if (plan is not StartPlan.Gather gather)
            {
                return plan;
            }

            await GatherAsync(gather.Step, gather.Member).ConfigureAwait(false);
        }
    }

    /// <summary>Carries out the decision, and stores the member's identity.</summary>
    /// <exception cref="InvalidDataException">The start is refused, or the cluster does not admit the member; the message says why.</exception>
    /// <exception cref="StorageException">The start is refused because data is missing or damaged.</exception>
    public async Task<StartedMember> CarryOutAsync(StartPlan plan)
    {
        if (plan is not StartPlan.Restore)
        {
            await EndDownloadAsync().ConfigureAwait(false);
        }

        var outcome = plan switch
        {
            StartPlan.Resume resume => Resume(resume),
            StartPlan.Bootstrap bootstrap => new Outcome(bootstrap.Identity, _facts.Log!.After) { Doubt = bootstrap.Doubt },
            StartPlan.Restore restore => await RestoreAsync(restore.Plan).ConfigureAwait(false) with { Doubt = restore.Doubt },
            StartPlan.Join join => Join(join),
            StartPlan.Rejoin { Old: { } old } rejoin => await ReplaceDataAsync(rejoin.Reason, old).ConfigureAwait(false),
            StartPlan.Rejoin rejoin => await RejoinWithoutDataAsync(rejoin.Reason).ConfigureAwait(false),
            StartPlan.Refuse refuse => throw refuse.Error,
            _ => throw new ArgumentException($"{plan} is not a final decision", nameof(plan)),
        };
        return await StoreAsync(outcome).ConfigureAwait(false);
    }

    /// <summary>Releases the incarnation file and a download after a start that has failed.</summary>
    public Task AbandonAsync()
    {
        _run?.File.Dispose();
        return EndDownloadAsync();
    }

    private Task EndDownloadAsync() => Interlocked.Exchange(ref _download, null)?.EndAsync() ?? Task.CompletedTask;

    private async Task GatherAsync(StartStep step, MemberIdentity? member)
    {
        switch (step)
        {
            case StartStep.AskClusterId:
                var answer = await Questions(Incarnation.From(host.Clock)).AskAsync(_settings.ElectionTimeout).ConfigureAwait(false);
                _answers = _answers with { ConfiguredCluster = new PeerAnswers.Reply(answer) };
                break;
            case StartStep.OpenLog:
                _facts = _facts with { Log = TryOpenLog(member) };
                break;
            case StartStep.BeginWithoutData:
                BeginWithoutData();
                _facts = _facts with { IsRejoining = ReadmissionMarkers.IsRejoining(host.Disk, _settings.DataDir) };
                break;
            case StartStep.FindEarlierBackups:
                var (earlier, running) = await FirstStart.FindEarlierBackupsAsync().ConfigureAwait(false);
                _facts = _facts with { EarlierBackups = earlier };
                _answers = _answers with { WhileWaitingForBackups = new PeerAnswers.Reply(running) };
                break;
            case StartStep.ReadBackup:
                _facts = _facts with { Backup = await FirstStart.ReadBackupAsync(_facts.EarlierBackups!).ConfigureAwait(false) };
                _download = _facts.Backup.Plan is { Continuous: not null } found ? new EarlyDownload(found, host, _settings) : null;
                break;
            case StartStep.WaitForOtherMembers:
                var reply = await FirstStart.WaitForOtherMembersAsync(member!, _facts.Stored!.HasServed, _facts.EarlierBackups!).ConfigureAwait(false);
                _answers = _answers with { BeforeBootstrap = reply };
                break;
            case StartStep.AskToJoin:
                _answers = _answers with { ForJoin = await FirstStart.AskToJoinAsync().ConfigureAwait(false) };
                break;
            default:
                throw new ArgumentException($"{step} belongs to {nameof(LockedDirectory)}", nameof(step));
        }
    }

    private DiskFacts.OpenedLog TryOpenLog(MemberIdentity? identity)
    {
        if (host.SalvagesLog)
        {
            StorageVerifier.Salvage(system, _directory, identity);
        }

        try
        {
            return StorageVerifier.Open(system, _settings, _directory, identity, isSalvage: host.SalvagesLog);
        }
        catch (StorageException lost) when (lost is LostStateException or MissingLogException or DamagedFileException)
        {
            return new DiskFacts.OpenedLog(Failure: lost);
        }
    }

    /// <summary>Begins an incarnation, and marks <c>--force-new-cluster</c> as done.</summary>
    private void BeginWithoutData()
    {
        var run = BeginIncarnation(isFirst: true);
        if (_settings.ForceNewCluster && !host.IsCopy)
        {
            ForcedCluster.Done(disk, _settings);               // a flag that was left in place must not act on the data that the member is about to get
        }

        // A restore brings its own data, and may replace an etcd cluster machine by machine.
        var etcd = _settings.RestoreFrom.Length == 0 ? new EtcdGuard() : null;
        _firstStart = new FirstStartFacts(_settings, Questions(run, etcd), host, _log);
    }

    private Outcome Resume(StartPlan.Resume plan)
    {
        var log = _facts.Log!;
        BeginIncarnation(isFirst: plan.Identity?.Log is null && !log.LacksIdentity);
        var identity = plan.ForcesNewCluster ? Force(plan.Identity) : plan.Identity!;
        return new Outcome(identity, log.After) { Stored = plan.Identity, Doubt = log.IsReplaced ? "its log was unusable" : null };
    }

    /// <summary>Returns the identity of a forced start. If none is stored, it comes from the flags, or is a dummy for a read-only copy.</summary>
    private MemberIdentity Force(MemberIdentity? identity)
    {
        if (host.IsCopy)
        {
            return identity ?? new MemberIdentity(new NodeId(1), new ClusterId(1), [], []);
        }

        identity ??= NewIdentity.FromFlags(_settings) with { Lineage = Lineage.None };
        var basis = NewIdentity.DrawLineageNumber(host.Seed, identity.Member, Incarnation.From(host.Clock));
        return ForcedCluster.Begin(disk, _settings, identity, basis, host.Clock.GetUtcNow());
    }

    private async Task<Outcome> RestoreAsync(RestorePlan plan)
    {
        if (plan.Continuous is { } continuous)
        {
            _log.Info("downloading a continuous backup: {0} point {1}", plan.Backup.Path, continuous.Position);
            await _download!.Done.ConfigureAwait(false);
            foreach (var warning in continuous.Warnings)
            {
                _log.Warning("{0}", warning);
            }
        }

        long? seenRevision = _settings.RestoreBumpsRevision ? 0 : null;
        var restored = RestoredBackup.Read(disk, plan, LineageOrigin.RestoreAtStart, [], seenRevision, host.Clock, _settings.StoreFiles);
        RestoredBackup.Begin(disk, _directory);
        restored.Save(disk, _directory.SnapPath, host.Clock);
        await EndDownloadAsync().ConfigureAwait(false);
        if (plan.Damaged.Count > 0)
        {
            _log.Warning("newer backups are damaged and were skipped: {0}", string.Join(", ", plan.Damaged));
        }

        _log.Info("restored a backup: {0} revision {1} keys {2}", plan.Backup.Path, restored.Revision, restored.Keys);
        _log.Info("the restored cluster has these members: {0}", string.Join(", ", plan.Members.Select(static member => member.Label)));
        if (plan.Note is { } note)
        {
            _log.Warning("{0}", note);
        }

        return new Outcome(restored.Identity, ICheckpointStore.InitialSequenceNr);
    }

    private Outcome Join(StartPlan.Join plan)
    {
        if (plan.SkipsRestore)
        {
            _log.Info("the cluster is already running: this member gets its data from the others, and restores no backup");
        }

        return new Outcome(plan.Identity, _facts.Log!.After);
    }

    private async Task<Outcome> RejoinWithoutDataAsync(string reason)
    {
        ReadmissionMarkers.MarkRejoining(host.Disk, _settings.DataDir);
        var identity = await new Readmission(_settings, FirstStart.Peers, host, _log).RunAsync(reason).ConfigureAwait(false);
        return new Outcome(identity, _facts.Log!.After);
    }

    /// <summary>Has the cluster readmit this member. Only then are the old files set aside, and a new log is opened.</summary>
    private async Task<Outcome> ReplaceDataAsync(string reason, StartPlan.OldData old)
    {
        var peers = Questions(Incarnation.From(host.Clock));
        SetAsideData.RequireRoom(disk, _directory, old.Identity?.Lineage ?? Lineage.None);
        peers.Add(old.Identity?.Members ?? []);
        var lastCopy = old.MayBeLastCopy ? old.Identity : null;
        var damagedFile = (_facts.Log?.Failure as DamagedFileException)?.File;
        var identity = await new Readmission(_settings, peers, host, _log).RunAsync(reason, lastCopy, damagedFile).ConfigureAwait(false);
        SetAsideData.DeleteReplicated(disk, _directory, identity.Lineage);
        SetAsideData.SetAside(disk, _directory);
        IdentityFile.Write(disk, _directory.Root, identity);
        var log = StorageVerifier.Open(system, _settings, _directory, identity);
        BeginIncarnation(isFirst: true);
        return new Outcome(identity, log.After) { Stored = identity };
    }

    /// <summary>Saves <see cref="Outcome.Doubt"/>, then the identity. In the other order, a crash in between would let the member vote too early.</summary>
    private async Task<StartedMember> StoreAsync(Outcome outcome)
    {
        var (file, incarnations) = _run!.Value;
        var identity = outcome.Identity;
        var doubt = outcome.Doubt ?? (identity is { Log: null, MayHaveServed: true } ? IncarnationRecord.LateStart : null);
        if (doubt is not null && incarnations.Doubt is null)
        {
            incarnations = incarnations with { Doubt = doubt };
            await file.SaveAsync(incarnations).ConfigureAwait(false);
        }

        var logId = StorageExtension.For(system).Log!.Wal.LogId;
        if (identity.Log != logId)
        {
            identity = identity with { Log = logId, LogAfter = outcome.LogAfter };
        }

        if (identity != outcome.Stored)
        {
            IdentityFile.Write(disk, _directory.Root, identity);
            RestoredBackup.End(disk, _directory);
        }

        var settings = _firstStart is null ? _settings : _settings with { ForceNewCluster = false };
        return new StartedMember(settings, identity, incarnations, file);
    }

    private Incarnation BeginIncarnation(bool isFirst)
    {
        var file = IncarnationFile.Begin(disk, _directory, isFirst, host.Clock, host.Executor, out var record);
        _run = (file, record);
        if (record.Doubt is not null && !host.IsCopy)
        {
            _log.Warning("this member may have forgotten what it voted for and acknowledged: {0}: run {1}", record.Doubt, record.Current.Value);
        }

        if (!file.NoticesCopies && !host.IsCopy)
        {
            _log.Warning(
                "the file system does not record creation times, so this member cannot detect that its directory was restored from a copy of its files; "
                + "the other members detect it if they know a later run or rollback marker: {0}", _directory.Root);
        }

        return record.Current;
    }

    /// <summary>Logs the events of the first half of the start, which ran before there was a logger.</summary>
    private void LogDirectory()
    {
        if (locked.ForceWarning is { } warning)
        {
            _log.Warning("{0}", warning);
        }

        if (locked.Migrated is { } data)
        {
            _log.Info(
                "took over an etcd data directory, whose files are kept with the suffix {0}: index {1} term {2} revision {3} keys {4} leases {5}",
                DataDirectory.AsideSuffix, data.Index, data.Term, data.Revision, data.Keys, data.Leases);
        }
    }

    private PeerQuestions Questions(Incarnation run, EtcdGuard? etcd = null) => new(_settings, system, transport, run, host) { Etcd = etcd };

    /// <summary>The member that a plan has produced.</summary>
    /// <param name="Identity">Its identity, which may not name the log yet.</param>
    /// <param name="LogAfter">The last event before its log begins.</param>
    private sealed record Outcome(MemberIdentity Identity, long LogAfter)
    {
        /// <summary>The content of the identity file; null if there is no usable one.</summary>
        public MemberIdentity? Stored { get; init; }

        /// <summary>Why the member must hear from the others before it votes; null if it need not.</summary>
        public string? Doubt { get; init; }
    }
}
