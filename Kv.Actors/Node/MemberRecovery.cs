using Kv.Actors.Backups;
using Kv.Actors.Bootstrap;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Replicas;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.Node;

/// <summary>A backup from which a member can start a new cluster.</summary>
/// <param name="Revision">The store's revision in it.</param>
/// <param name="Keys">Number of live keys in it.</param>
public sealed record BackupSummary(string Path, long Revision, long Keys)
{
    /// <summary>Id of the cluster that the restore creates, in hex.</summary>
    public string Cluster { get; init; } = "";

    /// <summary>The members of that cluster, each with name, peer URLs and id.</summary>
    public IReadOnlyList<string> Members { get; init; } = [];

    /// <summary>Sentences that the operator should read first, such as that there is a newer backup.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <summary>Prepares a stopped member for disaster recovery. Each step takes effect at the member's next start.</summary>
public sealed class MemberRecovery
{
    private readonly KvSettings _settings;
    private readonly IDisk _disk;
    private readonly TimeProvider _clock;
    private StoreRoot? _current;
    private RestoredBackup? _backup;
    private ContinuousRestore? _download;
    private IReadOnlyList<StoredBackup> _timelines = [];

    /// <summary>Reads the settings of the member.</summary>
    /// <param name="hocon">HOCON texts that override <c>hocon/reference.conf</c>. Earlier texts take precedence.</param>
    /// <param name="clock">Provides the timestamps of the files that are written.</param>
    /// <exception cref="InvalidDataException">A setting is missing or out of bounds; the message names it.</exception>
    public MemberRecovery(IReadOnlyList<string> hocon, IDisk disk, TimeProvider clock)
    {
        _settings = KvSettings.Read(NodeBootstrapper.Merge(hocon));
        _disk = disk;
        _clock = clock;
    }

    /// <summary>Whether the settings name a backup to restore.</summary>
    public bool Restores => _settings.RestoreFrom.Length > 0;

    /// <summary>Whether the new cluster raises the revision.</summary>
    public bool BumpsRevision => _settings.RestoreBumpsRevision;

    /// <summary>Whether <see cref="Restore"/> or <see cref="PutBack"/> has changed any file, even if it failed afterwards.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Whether <see cref="ListSetAside"/> has found that an interrupted command left a set to put back.</summary>
    public bool IsPuttingBack { get; private set; }

    /// <summary>Names of the other members, as the data or the settings know them.</summary>
    public IReadOnlyList<string> Others =>
        [.. OtherMembers().Select(static member => member.Name.Length > 0 ? member.Name : string.Join(',', member.PeerUrls))
            .Distinct().Order(StringComparer.Ordinal)];

    /// <summary>The other members, each with name, peer URLs and id.</summary>
    public IReadOnlyList<string> OtherLabels => [.. OtherMembers().Select(static member => member.Label).Order(StringComparer.Ordinal)];

    internal KvSettings Settings => _settings;

    /// <summary>The member's stored identity; null if it is missing or damaged.</summary>
    internal MemberIdentity? Identity => IdentityFile.TryRead(_disk, _settings.DataDir);

    /// <summary>Whether the data of <see cref="UseCurrent"/> is that of a replica.</summary>
    internal bool IsReplica => Identity is { } identity && _current?.Members.IsReplica(identity.Member) == true;

    /// <summary>Whether the backup that was read last loses its history.</summary>
    internal bool CompactsHistory => _backup?.Identity.Lineage.CompactsHistory == true;

    /// <summary>Returns the time before which a replica has every acknowledged write; null if it is unknown.</summary>
    internal DateTimeOffset? FindCompleteTime()
    {
        var saved = Identity is { } identity ? ReplicaFile.TryRead(_disk, _settings.DataDir, identity.Member) : null;
        return saved?.Index <= _current?.AppliedIndex ? saved!.Time : null;
    }

    /// <summary>Starts a read-only node on a copy of a stopped member's directory. It applies every log entry, committed or not.</summary>
    /// <param name="hocon">Settings that name the copy and no peer URLs to listen on.</param>
    /// <param name="salvagesLog">
    /// Whether a damaged log is read up to the damage, and damaged values are accepted. Otherwise only the newest checkpoint is used if the log is damaged.
    /// </param>
    /// <returns>
    /// The node, once its state is complete. It takes no writes. With <paramref name="salvagesLog"/>, it has ended if an entry needs a damaged value, and has
    /// a state before that entry.
    /// </returns>
    /// <exception cref="DirectoryNotFoundException">The member has no data.</exception>
    /// <exception cref="InvalidDataException">The data cannot be read; the message says why.</exception>
    public static async Task<KvNode> OpenCopyAsync(IReadOnlyList<string> hocon, bool salvagesLog)
    {
        var replayed = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        var host = HostServices.Real with { IsCopy = true, SalvagesLog = salvagesLog, Inspect = core => replayed.TrySetResult(core.Log.Committed) };
        var node = await KvNode.StartAsync(hocon, new NodeMetrics(new MetricsRegistry()), host).ConfigureAwait(false);
        var applied = AppliedAsync();
        var first = await Task.WhenAny(applied, node.Ended).ConfigureAwait(false);
        var isRead = first == applied;
        var endsAtLostValue = salvagesLog && node.Setup.Member.Checkpoints.Segments.HasStopped;
        if ((isRead || endsAtLostValue) && node.PublishedState.Current.Members.Count > 0)
        {
            return node;
        }

        await node.DisposeAsync().ConfigureAwait(false);
        if (isRead)
        {
            throw new DirectoryNotFoundException("this member holds no data");
        }

        var exit = await node.Ended.ConfigureAwait(false);
        throw new InvalidDataException(exit.Reason);

        async Task AppliedAsync()
        {
            var committed = await replayed.Task.ConfigureAwait(false);
            await node.PublishedState.WaitForAsync(committed).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the lineage of a state: its id and how it began.</summary>
    public static string LineageOf(StoreRoot state)
    {
        ArgumentNullException.ThrowIfNull(state);
        return state.Lineage.Description;
    }

    /// <summary>Sets the member's current data, from <see cref="OpenCopyAsync"/>. A restore uses its members, and stays above its revision.</summary>
    public void UseCurrent(StoreRoot state) => _current = state;

    /// <summary>Makes the next start continue with the member's data as a cluster of one, even if the member was removed.</summary>
    /// <exception cref="DiskLockedException">The member is running.</exception>
    public void ForceNewCluster()
    {
        using var directory = Open();
        SetAsideData.RefuseInterrupted(_disk, directory);
        var later = LaterBackups();
        var highest = later.Select(static backup => backup.Revision).Append(_current?.Kv.CurrentRevision ?? 0).Max();
        Lineage[] setAside = [.. SetAsideData.Sets(_disk, directory).Select(set => SetAsideData.LineageOf(_disk, directory, set))];
        var served = setAside.Concat(later.Select(static backup => backup.Lineage));
        var hasMetOtherLineage = SplitMarker.Read(_disk, _settings.DataDir) is not null;
        var isMisleading = hasMetOtherLineage || (_current is { } own && Lineage.HaveReused(served, own.Lineage, own.Kv.CurrentRevision));
        var lineage = Lineage.None.GoingBack(BumpsRevision ? highest : null, _clock.GetUtcNow().ToUnixTimeMilliseconds(), keepsHistory: !isMisleading);
        lineage = BackupHistory.GiveUp(lineage.Replacing(setAside), later);
        if (_current is { } state)
        {
            lineage = lineage.Replacing(state.Lineage, state.Kv.CurrentRevision);
        }

        ForcedCluster.Order(_disk, _settings, lineage);
    }

    /// <summary>Names a backup in the member's backup locations that has data which <see cref="UseCurrent"/> lacks; null if there is none.</summary>
    public string? FindLaterBackup() => LaterBackups() is [var later, ..] ? RestorePlan.Describe(later, _current!.Lineage) : null;

    /// <summary>Names another member whose backups show that it has already continued alone from this member's lineage; null if there is none.</summary>
    internal string? FindForcedMember()
    {
        var forced = LaterBackups().Where(backup => backup.Lineage.Origin == LineageOrigin.Forced && backup.Lineage.Replaces(_current!.Lineage));
        var withoutSelf = forced.Where(backup => !backup.Members.All.Any(member => member.IsAt([.. _settings.AdvertisePeerUrls])));
        var others = withoutSelf.SelectMany(static backup => backup.Members.All);
        return others.FirstOrDefault()?.Label;
    }

    /// <summary>Returns the other members, as the data or the settings know them.</summary>
    internal IEnumerable<ClusterMember> OtherMembers()
    {
        var identity = Identity;
        var members = _current?.Members.All ?? identity?.Members ?? InitialCluster.CreateMembers(_settings.InitialMembers, _settings.ClusterToken);
        return members.Where(member => member.Id != identity?.Member && member.Name != _settings.Name);
    }

    /// <summary>Reads the backup file that the settings name, and changes nothing.</summary>
    /// <exception cref="InvalidDataException">
    /// There is none, it cannot be used, or this member is not in the cluster that it creates; the message says why.
    /// </exception>
    public BackupSummary ReadBackup() => ReadBackup(RestorePlan.Create(_disk, _settings, _current));

    /// <summary>Like <see cref="ReadBackup()"/>, and also downloads a continuous backup. <see cref="DeleteDownload"/> must follow in any case.</summary>
    /// <param name="host">Opens the bucket or directory.</param>
    /// <param name="downloading">Called with the location and the point before the download begins.</param>
    /// <param name="reporter">See <see cref="ContinuousRestore.FindAsync"/>.</param>
    /// <exception cref="IOException">The bucket or the disk has failed.</exception>
    internal async Task<BackupSummary> ReadBackupAsync(HostServices host, Action<string>? downloading = null, RestoreReporter? reporter = null)
    {
        var plan = await RestorePlan.CreateAsync(host with { Disk = _disk, Clock = _clock }, _settings, _current, reporter).ConfigureAwait(false);
        _download = plan.Continuous;
        var unread = await ReadTimelinesAsync(host).ConfigureAwait(false);
        plan = plan.Beside(_timelines, _settings);
        if (_download is not null && plan.WhyNotHere is null)
        {
            downloading?.Invoke($"{plan.Backup.Path} at {_download.Position}");
            await _download.RebuildAsync(_disk, ScratchDirectory.ForRestore(_settings.DataDir), _settings.KeyCapacity, host.Stopping).ConfigureAwait(false);
        }

        var summary = ReadBackup(plan);
        return unread is null ? summary : summary with { Warnings = [.. summary.Warnings, unread] };
    }

    /// <summary>Reads the ends of the timelines in <c>--backup-to</c>, so that a recovery knows those with later data.</summary>
    /// <returns>A warning if the location cannot be read, as an operator must be able to recover without it; otherwise null.</returns>
    internal async Task<string?> ReadTimelinesAsync(HostServices host)
    {
        try
        {
            var found = await BackupLocations.ReadContinuousAsync(host with { Disk = _disk }, _settings).ConfigureAwait(false);
            _timelines = found.Timelines;
            return null;
        }
        catch (IOException failure)
        {
            return $"--backup-to may have a newer backup: {failure.Message}.";
        }
    }

    /// <summary>Deletes the files that <see cref="ReadBackupAsync"/> has downloaded.</summary>
    internal void DeleteDownload() => _download?.Dispose();

    private BackupSummary ReadBackup(RestorePlan plan)
    {
        if (plan.WhyNotHere is { } why)
        {
            throw new InvalidDataException(why);
        }

        Lineage[] replaced = [StoredLineage(), _current?.Lineage ?? Lineage.None];
        var currentRevision = _current?.Kv.CurrentRevision ?? 0;
        long? seenRevision = BumpsRevision ? currentRevision : null;
        _backup = RestoredBackup.Read(_disk, plan, LineageOrigin.Restore, replaced, seenRevision, _clock, _settings.StoreFiles);
        string?[] warnings =
        [
            plan.Note,
            .. plan.Continuous?.Warnings ?? [],
            plan.LaterBackup is { } later ? $"There is {later}." : null,
            plan.Damaged.Count > 0 ? $"Newer backups are damaged: {string.Join(", ", plan.Damaged)}." : null,
        ];
        return new BackupSummary(plan.Backup.Path, _backup.Revision, _backup.Keys)
        {
            Cluster = _backup.Identity.Cluster.ToString(),
            Members = [.. plan.Members.Select(static member => member.Label).Order(StringComparer.Ordinal)],
            Warnings = [.. warnings.OfType<string>()],
        };
    }

    /// <summary>Sets the member's data aside and installs the backup. If this is interrupted, the member does not start until it is repeated.</summary>
    /// <exception cref="StorageException">The member runs, the directory is not one of this service, or the disk is full; the message says which.</exception>
    public void Restore()
    {
        var backup = _backup ?? throw new InvalidOperationException($"{nameof(ReadBackup)} comes first.");
        using var directory = Open();
        HasBegun = true;
        if (SetAsideData.Unfinished(_disk, directory) is { } unfinished)
        {
            SetAsideData.PutBack(_disk, directory, unfinished);
        }

        SetAsideData.Complete(_disk, directory);
        var original = SetOfOwnData(directory);
        SetAsideData.Exchange(_disk, directory, "kvactors recover --restore-from", original, () =>
        {
            SetAsideData.SetAside(_disk, directory);
            backup.Save(_disk, directory.SnapPath, _clock);
            IdentityFile.Write(_disk, directory.Root, backup.Identity);
        });
    }

    /// <summary>Ends an interrupted command if the data to put back is in use: a restore had moved nothing yet, or a put-back had moved everything.</summary>
    /// <returns>Whether it has, so that there is nothing to put back.</returns>
    /// <exception cref="StorageException">The member runs, or the directory is not one of this service.</exception>
    internal bool TryEndInterrupted()
    {
        if (!_disk.DirectoryExists($"{_settings.DataDir}/member"))
        {
            return false;
        }

        using var directory = Open();
        SetAsideData.Complete(_disk, directory);
        if (SetAsideData.InterruptedSet(_disk, directory) is not > 0 || SetToComplete(directory) is not null)
        {
            return false;
        }

        SetAsideData.EndInterrupted(_disk, directory);
        return true;
    }

    /// <summary>Lists the sets of files that were set aside, oldest first. After an interrupted command, lists only the set that has to be put back.</summary>
    /// <exception cref="StorageException">The member runs, or the directory is not one of this service.</exception>
    public IReadOnlyList<(int Number, string Suffix)> ListSetAside()
    {
        if (!_disk.DirectoryExists($"{_settings.DataDir}/member"))
        {
            return [];
        }

        using var directory = Open();
        SetAsideData.Complete(_disk, directory);
        var unfinished = SetToComplete(directory);
        IsPuttingBack = unfinished is not null;
        var sets = unfinished is { } only ? [only] : SetAsideData.Sets(_disk, directory);
        return [.. sets.Select(static set => (set, SetAsideData.SuffixOf(set)))];
    }

    /// <summary>Whether a set, or with 0 the data in use, is a restored backup that has not served. Its state still has the backup's lineage.</summary>
    internal bool IsUnusedRestore(int set)
    {
        using var directory = Open();
        var lineage = set == 0 ? IdentityFile.TryRead(_disk, _settings.DataDir)?.Lineage : SetAsideData.LineageOf(_disk, directory, set);
        return lineage is { IsPendingRestore: true };
    }

    /// <summary>Puts a set back, and sets the member's present data aside in its place.</summary>
    /// <param name="number">A number of <see cref="ListSetAside"/>.</param>
    /// <returns>
    /// Whether the member can start as it is. Otherwise another lineage has served since, and only <see cref="ForceNewCluster"/> serves the data again.
    /// </returns>
    /// <exception cref="InvalidDataException">There is no such set.</exception>
    /// <exception cref="StorageException">The member runs.</exception>
    public bool PutBack(int number)
    {
        var sets = ListSetAside();
        if (!sets.Any(set => set.Number == number))
        {
            throw new InvalidDataException(FormattableString.Invariant($"{_settings.DataDir} has no set {number} to put back"));
        }

        using var directory = Open();
        HasBegun = true;
        var displaced = StoredLineage();
        var back = SetAsideData.LineageOf(_disk, directory, number);

        // Once files are being renamed, the identity in use may be the set's own, and the first run has already decided about the marker.
        var isFirstRun = SetAsideData.Unfinished(_disk, directory) is null;
        var hasOtherLineageServed = displaced.Id != 0 && !back.Matches(displaced.Tag) && !back.Replaces(displaced);
        var needsMarker = isFirstRun && hasOtherLineageServed;
        SetAsideData.Exchange(_disk, directory, "kvactors recover --put-back", number, () =>
        {
            if (needsMarker)                                   // into the set, so that a crash cannot put the data back without it
            {
                SplitMarker.Write(_disk, _settings.DataDir, SplitMarker.PutBackReason(displaced, _settings), SetAsideData.SuffixOf(number));
            }

            SetAsideData.PutBack(_disk, directory, number);
        });
        return SplitMarker.Read(_disk, _settings.DataDir) is null;
    }

    private Lineage StoredLineage() => IdentityFile.TryRead(_disk, _settings.DataDir)?.Lineage ?? Lineage.None;

    /// <summary>Returns the set that holds, or will hold, the data from before a restore; 0 if the member had none.</summary>
    private int SetOfOwnData(DataDirectory directory)
    {
        // After an interrupted restore, the files in use may be part of the backup. The member's own data is then in the set that the first run named.
        if (SetAsideData.InterruptedSet(_disk, directory) is { } earlier)
        {
            var hadNoData = earlier == 0;
            if (hadNoData || SetAsideData.HasFiles(_disk, directory, earlier))
            {
                return earlier;
            }
        }

        return SetAsideData.NextSet(_disk, directory);
    }

    private int? SetToComplete(DataDirectory directory)
    {
        if (SetAsideData.Unfinished(_disk, directory) is { } unfinished)
        {
            return unfinished;
        }

        var interrupted = SetAsideData.InterruptedSet(_disk, directory);
        return interrupted is { } set && SetAsideData.HasFiles(_disk, directory, set) ? set : null;
    }

    private IReadOnlyList<StoredBackup> LaterBackups()
    {
        if (_current is not { } state || _settings is { Backup.Directory: "", ContinuousBackup.To: "" })
        {
            return [];
        }

        var present = new StoredBackup("", state.Kv.CurrentRevision, state.Lineage, state.Members);
        var owner = BackupOwner.Of(_settings, state.Lineage.Cluster);
        var files = BackupLocations.FilesNewerThan(_disk, _settings, present, owner, BackupKeys.Read(_disk, _settings.ContinuousBackup.KeyFile));
        return BackupSearch.WithLater(files, _timelines, present, owner);
    }

    private DataDirectory Open() => DataDirectory.Open(_disk, _settings.DataDir, _settings.WalDir, isForced: true);
}
