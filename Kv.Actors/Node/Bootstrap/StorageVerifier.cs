using Akka.Actor;
using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Plugins;

namespace Kv.Actors.Bootstrap;

/// <summary>Opens a member's log and verifies, before the node starts, that identity, log and checkpoints belong together and are complete.</summary>
/// <remarks>
/// A member that has lost one of them may have forgotten its votes and acknowledgements, so it does not start. With <c>--force-new-cluster</c> it continues
/// from the newest checkpoint, and the log says what may be missing.
/// <code>
///  identity    log                          checkpoints         start
///  none        none, or without events      none                a first one, or one that a crash interrupted
///  none        with events                  any                 refused: the owner is unknown
///  names log   missing, damaged, another    any                 refused
///  names log   ends before a checkpoint     that one            refused: the log is an old copy
///  names log   begins after event N         none from N on      refused: the checkpoint before the log is lost
///  names log   begins after event N         all damaged         refused, even if forced: no older state can be rebuilt
/// </code></remarks>
internal static class StorageVerifier
{
    /// <summary>Opens the log for the journal, which finds it in <see cref="StorageExtension.Log"/>.</summary>
    /// <param name="system">The actor system of the journal.</param>
    /// <param name="settings">Say whether a new cluster is forced, for which missing data is accepted.</param>
    /// <param name="directory">The data directory, open.</param>
    /// <param name="identity">The content of the identity file; null without one.</param>
    /// <param name="isSalvage">Whether the node only salvages a stopped member's data, for which damaged values are accepted.</param>
    /// <exception cref="StorageException">Something is missing or damaged; the message names it and the way out.</exception>
    /// <exception cref="InvalidDataException">Too much is missing even for a forced start.</exception>
    public static DiskFacts.OpenedLog Open(ActorSystem system, KvSettings settings, DataDirectory directory, MemberIdentity? identity, bool isSalvage = false)
    {
        var storage = StorageExtension.For(system);
        var checkpoints = ICheckpointStore.For(storage.Disk, directory.SnapPath, RaftActor.Id, settings.StoreFiles);
        var tolerance = new DamageTolerance(identity?.Member, isSalvage);
        var log = OpenLog(system, settings, directory, identity, checkpoints, tolerance);
        VerifyCheckpoints(system, settings, identity, checkpoints, tolerance, Math.Max(storage.Log!.DeletedTo(RaftActor.Id), log.After));
        return log;
    }

    private static void VerifyCheckpoints(
        ActorSystem system, KvSettings settings, MemberIdentity? identity, ICheckpointStore checkpoints, DamageTolerance tolerance, long leastSequenceNr)
    {
        try
        {
            foreach (var warning in checkpoints.SetDamagedAside(leastSequenceNr, tolerance))
            {
                Logging.GetLogger(system, nameof(StorageVerifier)).Warning("{0}", warning);
            }
        }
        catch (DamagedFileException damage)
        {
            StorageExtension.For(system).TakeLog()?.Dispose();
            var replace = StartMessages.Replace(settings, identity?.Member.ToString() ?? "ID");
            var checkAgain = StartMessages.OverwriteDamagedKey(StorageExtension.For(system).Disk, damage.File);
            throw new DamagedFileException(
                damage.File, damage.Offset,
                $"{damage.Reason}. This member has no other copy of its content. {checkAgain}"
                + $"If the other members of the cluster are serving, replace this member: {replace}. "
                + "Otherwise put an intact copy of the file back, or restore a backup: "
                + $"{RecoveryAdvice.Restore(settings.DataDir, settings.WalDir, settings.Backup.Directory)}. "
                + "If only values are damaged, you can instead salvage all others, and restore that file: "
                + RecoveryAdvice.Save(settings.DataDir, settings.WalDir),
                damage);
        }
    }

    private static DiskFacts.OpenedLog OpenLog(
        ActorSystem system, KvSettings settings, DataDirectory directory, MemberIdentity? identity, ICheckpointStore checkpoints, DamageTolerance tolerance)
    {
        var storage = StorageExtension.For(system);
        var config = system.Settings.Config.GetConfig("kv.persistence.journal");
        var newest = checkpoints.BeginVerification(storage);
        try
        {
            storage.Log = WalJournal.OpenLog(system, config, identity?.Log);
            if (WhyIncomplete(directory, identity, storage.Log, newest) is { } reason)
            {
                throw new LostStateException(reason, directory.Root, directory.WalPath);
            }

            return new DiskFacts.OpenedLog(identity?.Log is null ? newest : identity.LogAfter);
        }
        catch (StorageException lost) when (lost is LostStateException or MissingLogException or DamagedFileException)
        {
            if (!settings.ForceNewCluster)
            {
                storage.TakeLog()?.Dispose();
                throw lost as LostStateException ?? new LostStateException(lost.Message, directory.Root, directory.WalPath, lost);
            }

            if (identity is null && storage.Log is { } log && newest >= log.DeletedTo(RaftActor.Id))
            {
                Warn(system, lost, "the flags name the member, and nothing else seems to be missing");
                return new DiskFacts.OpenedLog(0, LacksIdentity: true);
            }

            storage.TakeLog()?.Dispose();
            if (newest == 0 && tolerance.IsSalvage)
            {
                throw new InvalidDataException($"the log is unusable and there is no checkpoint, so restore a backup: {Reason(lost)}");
            }

            if (newest == 0)
            {
                throw new InvalidDataException(
                    $"a new cluster cannot be forced, because the log is unusable and there is no checkpoint: {Reason(lost)}. "
                    + $"To save the part of the log that can be read: {RecoveryAdvice.Save(directory.Root, directory.WalPath)}. "
                    + $"If that fails too, restore a backup: {RecoveryAdvice.Restore(directory.Root, directory.WalPath, settings.Backup.Directory)}");
            }

            VerifyCheckpoints(system, settings, identity, checkpoints, tolerance, long.MaxValue);    // before the log is given up for the newest one
            SetAsideData.SetLogAside(storage.Disk, directory);
            storage.Log = WalJournal.OpenLog(system, config, null);
            Warn(system, lost, $"this member continues from its newest checkpoint, of event {newest}, and later writes are lost");
            return new DiskFacts.OpenedLog(newest, LacksIdentity: identity is null) { IsReplaced = true };
        }
    }

    /// <summary>Replaces a copy's log, if it is damaged, with the intact part that continues from the newest checkpoint.</summary>
    public static void Salvage(ActorSystem system, DataDirectory directory, MemberIdentity? identity)
    {
        var disk = StorageExtension.For(system).Disk;
        var config = system.Settings.Config.GetConfig("kv.persistence.journal");
        try
        {
            WalJournal.OpenLog(system, config, null).Dispose();
        }
        catch (DamagedFileException damaged)
        {
            var checkpoint = CheckpointFile.List(disk, directory.SnapPath, RaftActor.Id) is [var newest, ..] ? newest.SequenceNr : 0;
            var salvage = new JournalSalvage(disk, directory.WalPath, WalJournal.OptionsOf(config), RaftActor.Id, identity?.Log);
            if (salvage.Find(checkpoint) is not { } events)
            {
                return;                                        // the start continues from the checkpoint, and says so
            }

            salvage.Keep(events);
            if (events.IsComplete)
            {
                Logging.GetLogger(system, nameof(StorageVerifier)).Warning("this damage costs no write: {0}", damaged.Message);
            }
            else
            {
                Warn(system, damaged, "the log is read up to the damage, and later writes are missing");
            }
        }
    }

    private static string? WhyIncomplete(DataDirectory directory, MemberIdentity? identity, JournalLog log, long newestCheckpoint)
    {
        var highest = log.Highest(RaftActor.Id);
        var deletedTo = log.DeletedTo(RaftActor.Id);
        if (identity?.Log is null)
        {
            if (highest > 0)
            {
                return $"{directory.WalPath} holds a log of {highest} events, but {directory.Root} has no member identity for it";
            }

            if (identity is null && newestCheckpoint > 0)
            {
                return $"{directory.SnapPath} holds checkpoints, but {directory.Root} has no member identity for them";
            }

            return null;
        }

        if (newestCheckpoint > Math.Max(highest, identity.LogAfter))
        {
            return $"the log in {directory.WalPath} ends at event {highest}, and a checkpoint in {directory.SnapPath} is of event {newestCheckpoint}: "
                + "the log is an old copy";
        }

        var neededCheckpoint = Math.Max(deletedTo, identity.LogAfter);
        if (newestCheckpoint < neededCheckpoint)
        {
            return $"the log in {directory.WalPath} continues from a checkpoint of event {neededCheckpoint} or later, "
                + $"which {directory.SnapPath} does not hold";
        }

        return null;
    }

    private static void Warn(ActorSystem system, StorageException lost, string instead) =>
        Logging.GetLogger(system, nameof(StorageVerifier)).Warning("the member's data is incomplete: {0}: {1}", instead, Reason(lost));

    private static string Reason(StorageException lost) => lost is LostStateException { What: var what } ? what : lost.Message;
}
