using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The first half of a start: locks the data directory and gathers the facts that need neither the network nor an actor system.</summary>
/// <param name="Directory">The locked directory. The caller disposes it.</param>
/// <param name="Settings">The settings of this start, in which <c>--force-new-cluster</c> is set only if it takes effect.</param>
internal sealed record LockedDirectory(DataDirectory Directory, KvSettings Settings, DiskFacts Facts)
{
    private static readonly TimeSpan _lockRetryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>Whether the member already knows that it will not use its log and checkpoints.</summary>
    public bool IsUnusable { get; private init; }

    /// <summary>The data that was migrated from etcd in this start; null if there was none.</summary>
    public MigratedEtcdData? Migrated { get; private init; }

    /// <summary>The warning that <c>--force-new-cluster</c> is ignored; null if it is not.</summary>
    public string? ForceWarning { get; private init; }

    /// <summary>Follows <see cref="StartPlan.Decide"/> until it needs the log or the other members.</summary>
    /// <exception cref="InvalidDataException">The start is refused; the message says why.</exception>
    /// <exception cref="StorageException">The directory is in use, damaged, or of another format.</exception>
    public static async Task<LockedDirectory> OpenAsync(IDisk disk, KvSettings settings, HostServices host)
    {
        UnreleasedFormat.Refuse(disk, settings.DataDir, settings.WalDir);
        ReleaseFile.Check(disk, settings.DataDir);
        var facts = new DiskFacts { IsEtcdDirectory = DataDirectory.IsEtcds(disk, settings.DataDir), IsCopy = host.IsCopy };
        DataDirectory? directory = null;
        MigratedEtcdData? migrated = null;
        string? forceWarning = null;
        try
        {
            while (true)
            {
                switch (StartPlan.Decide(facts, settings, PeerAnswers.None))
                {
                    case StartPlan.Migrate:
                        migrated = EtcdDataMigration.Run(disk, settings, host.Clock);
                        facts = facts with { IsEtcdDirectory = false };
                        break;
                    case StartPlan.Gather { Step: StartStep.LockDirectory }:
                        directory = await LockAsync(disk, settings, host).ConfigureAwait(false);
                        settings = ForcedCluster.Resolve(disk, settings, out forceWarning);
                        settings = host.IsCopy ? settings with { ForceNewCluster = true } : settings;
                        facts = facts with { Markers = ReadMarkers(disk, directory, settings) };
                        break;
                    case StartPlan.Gather { Step: StartStep.ReadIdentity }:
                        facts = facts with { Stored = ReadIdentity(disk, directory!, settings) };
                        break;
                    case StartPlan.Refuse refuse:
                        throw refuse.Error;
                    case var plan:
                        var locked = new LockedDirectory(directory!, settings, facts)
                        {
                            IsUnusable = plan is StartPlan.Rejoin,
                            Migrated = migrated,
                            ForceWarning = forceWarning,
                        };
                        locked.CleanUpInterruptedRestore(disk);
                        return locked;
                }
            }
        }
        catch
        {
            directory?.Dispose();
            throw;
        }
    }

    /// <summary>Locks the directory. Retries for the configured time while another process holds the lock, such as a previous run that is stopping.</summary>
    private static async Task<DataDirectory> LockAsync(IDisk disk, KvSettings settings, HostServices host)
    {
        var began = host.Clock.GetTimestamp();
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                return DataDirectory.Open(disk, settings.DataDir, settings.WalDir, settings.ForceNewCluster);
            }
            catch (DiskLockedException locked) when (host.Clock.GetElapsedTime(began) < settings.DataDirWait && !host.Stopping.IsCancellationRequested)
            {
                if (isFirst)
                {
                    host.WaitsForDirectory?.Invoke(locked, settings.DataDirWait);
                }
            }

            await Task.Delay(_lockRetryDelay, host.Clock).ConfigureAwait(false);
        }
    }

    // Neither of the following reads a marker that the settings override: a forced start must not fail on a file that it does not need.
    private static DiskFacts.OperatorMarkers ReadMarkers(IDisk disk, DataDirectory directory, KvSettings settings)
    {
        if (SetAsideData.InterruptedCommand(disk, directory) is { } command)
        {
            return new DiskFacts.OperatorMarkers(command);     // only that command may complete its own changes
        }

        SetAsideData.Complete(disk, directory);                // first, because the split marker may be among the files to set aside
        return new DiskFacts.OperatorMarkers(Split: settings.ForceNewCluster ? null : SplitMarker.Read(disk, directory.Root));
    }

    private static DiskFacts.StoredIdentity ReadIdentity(IDisk disk, DataDirectory directory, KvSettings settings)
    {
        var hasServed = MistakenBootstrap.Discard(disk, directory);
        var unusable = StartPlan.MayRejoin(settings) ? UnusableData.ReasonIn(disk, directory.Root) : null;
        try
        {
            return new DiskFacts.StoredIdentity(IdentityFile.Read(disk, directory.Root), null, unusable, hasServed);
        }
        catch (DamagedFileException damaged)
        {
            return new DiskFacts.StoredIdentity(null, damaged, unusable, hasServed);
        }
    }

    /// <summary>Cleans up after a crash during a restore. The restore is complete if it had written the identity, and is repeated otherwise.</summary>
    private void CleanUpInterruptedRestore(IDisk disk)
    {
        if (IsUnusable)
        {
            return;
        }

        if (Facts.Stored?.Identity is not null)
        {
            RestoredBackup.End(disk, Directory);
        }
        else
        {
            RestoredBackup.SetUnfinishedAside(disk, Settings, Directory);
        }
    }
}
