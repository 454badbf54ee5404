using Kv.Actors.Backups;
using Kv.Actors.Node;

namespace Kv.Simulation.Recovery;

/// <content>The events that start a new history.</content>
internal sealed partial class Episodes
{
    /// <summary>The start of the message when a command or a restore is refused that must work.</summary>
    public const string RefusalRule = "a recovery that must work is refused";

    /// <summary>
    /// Runs <c>recover --restore-from</c> on at least a majority of a backup's voters. The other members are down or forgotten, and return later.
    /// </summary>
    private Expectation RestoreBackup()
    {
        var backup = deployment.HasBackups && deployment.Random.NextBool(0.5) ? AwaitScheduledBackup() : deployment.OneOf(_snapshots);
        var missed = deployment.Random.NextBool(0.75) ? deployment.Random.NextInt(1, 3) : 0;
        var restored = deployment.SomeOf(backup.Voters, Math.Max(backup.Voters.Count - missed, (backup.Voters.Count / 2) + 1));
        var stale = deployment.Wanted.Except(restored).ToList();
        deployment.Record("restore", $"{backup.Path} on {string.Join(' ', restored)}, of the voters {string.Join(' ', backup.Voters)}");
        foreach (var service in backup.Voters)
        {
            service.IsWanted = true;
            _removed.Remove(service);
        }

        var down = stale.FindAll(_ => deployment.Random.NextBool(0.7));
        foreach (var service in deployment.Services.Except(stale).Concat(down))
        {
            service.SwitchOff();
        }

        foreach (var service in restored)
        {
            RunRecover(service, backup.Path, Restore);
        }

        LeaveRestoreFlagSometimes(backup.Path);
        var expected = ExpectNewHistory(backup.Head, restored);
        SeparateSometimes(stale);
        Unfold(restored, down);
        return expected;
    }

    private static void Restore(MemberRecovery recovery)
    {
        recovery.ReadBackup();
        recovery.Restore();
    }

    /// <summary>
    /// Runs <c>recover</c> on one member, which may have been removed. Each other member is down and returns later, keeps running, or has lost its volume.
    /// </summary>
    private Expectation ForceNewCluster()
    {
        var isRemoved = _removed.Count > 0 && (deployment.Wanted.Count == 1 || deployment.Random.NextBool(0.5));
        var survivor = deployment.OneOf(isRemoved ? [.. deployment.Services.Where(_removed.ContainsKey)] : deployment.Wanted);
        var basis = isRemoved ? _removed[survivor] : Head;
        deployment.Wait(TimeSpan.FromSeconds(1));              // all members have that write on disk
        var others = deployment.Wanted.Where(service => service != survivor).ToList();
        var lost = others.FindAll(_ => isRemoved || deployment.Random.NextBool(0.4));
        var down = others.Except(lost).Where(_ => deployment.Random.NextBool(0.7)).ToList();
        deployment.Record(isRemoved ? "removed member forced" : "new cluster forced", $"{survivor}; volumes lost: {string.Join(' ', lost)}");
        survivor.IsWanted = true;
        _removed.Remove(survivor);
        survivor.SwitchOff();
        down.ForEach(static service => service.SwitchOff());
        lost.ForEach(copies.LoseVolume);
        if (lost.Count > 0 && deployment.Random.NextBool(0.4))
        {
            deployment.Record("empty members restart", string.Join(' ', lost));
            Expect(basis, []);
            Unfold(lost, []);
        }

        RunRecover(survivor, "", static recovery => recovery.ForceNewCluster());
        var expected = ExpectNewHistory(basis, [survivor]);
        SeparateSometimes(others);
        Unfold([survivor], down);
        return expected;
    }

    /// <summary>
    /// All members restart on empty volumes with their usual flags, some before the backup directory is mounted. If they refuse, the operator adds
    /// <c>--restore-from</c>. In an unmanaged cluster a minority may be down instead. The others then wait for it,
    /// so the operator runs <c>recover</c> on them, and the minority returns with its data afterwards.
    /// </summary>
    private Expectation LoseAllVolumes()
    {
        var basis = AwaitScheduledBackup().Head;
        var down = deployment.SomeOf(deployment.Wanted, deployment.IsManaged ? 0 : deployment.Random.NextInt((deployment.Wanted.Count + 1) / 2));
        var lost = deployment.Wanted.Except(down).ToList();
        deployment.Record("all volumes lost", $"{string.Join(' ', lost)}; restore-from is \"{deployment.RestoreFrom}\"");
        foreach (var service in deployment.Services)
        {
            service.SwitchOff();
        }

        lost.ForEach(copies.LoseVolume);
        var expected = ExpectNewHistory(basis, []) with { Members = lost };
        if ((deployment.IsManaged || deployment.RestoreFrom.Length > 0) && deployment.Random.NextBool(0.5))
        {
            MountLate(lost);
        }

        Unfold(lost, []);
        if (!deployment.WaitUntil(AnyServes, TimeSpan.FromSeconds(12)))
        {
            deployment.Record("restore-from added", Deployment.BackupDirectory);
            deployment.RestoreFrom = Deployment.BackupDirectory;
            lost.ForEach(static service => service.SwitchOff());
            Unfold(lost, []);
        }

        if (down.Count > 0 && !deployment.WaitUntil(AnyServes, TimeSpan.FromSeconds(12)))
        {
            deployment.Record("restore", $"{Deployment.BackupDirectory} on {string.Join(' ', lost)}, which wait for the others");
            lost.ForEach(static service => service.SwitchOff());
            lost.ForEach(service => RunRecover(service, Deployment.BackupDirectory, Restore));
            expected = ExpectNewHistory(basis, lost);
            Unfold(lost, []);
        }

        if (!deployment.WaitUntil(AnyServes, TimeSpan.FromSeconds(60)))
        {
            throw new ViolationException($"{RefusalRule}: no member serves with restore-from={deployment.RestoreFrom}");
        }

        foreach (var service in lost)
        {
            service.MustContinue = service.Machine.IsServing;
        }

        if (down.Count > 0)
        {
            Unfold([], down);
        }

        return expected;

        bool AnyServes() => lost.Exists(static service => service.Machine.IsServing);
    }

    /// <summary>Waits until a scheduled backup must have the current state. Before that, clocks are often a year off for a few backups.</summary>
    private SavedSnapshot AwaitScheduledBackup()
    {
        if (deployment.Random.NextBool(0.5))
        {
            var offset = TimeSpan.FromDays(deployment.Random.NextBool(0.7) ? 365 : -365);
            var wrong = deployment.SomeOf(deployment.Wanted, deployment.Random.NextBool(0.7) ? deployment.Wanted.Count : 1).ToList();
            deployment.Record("wrong clock", $"{offset.Days} days on {string.Join(' ', wrong)}");
            wrong.ForEach(service => service.Machine.Clock.Offset = offset);
            deployment.Wait(Deployment.BackupInterval * deployment.Random.NextInt(1, 5));
            wrong.ForEach(static service => service.Machine.Clock.Offset = TimeSpan.Zero);
            deployment.Wait(Deployment.BackupInterval);
        }

        var head = Head;
        deployment.Wait(Deployment.BackupInterval * 2);
        MoveUnwantedBackupsAway();
        return new SavedSnapshot(Deployment.BackupDirectory, head, deployment.Wanted);
    }

    /// <summary>
    /// Follows the advice of the alert KvBackupsOfOtherHistory, for one cause only: a stale member has written a backup after its lineage was replaced.
    /// </summary>
    private void MoveUnwantedBackupsAway()
    {
        var catalog = new BackupCatalog(deployment.SharedDisk, Deployment.BackupDirectory);
        catalog.Refresh();
        var lineage = deployment.Wanted.Select(static service => service.Machine.Process?.Node?.Status.Lineage).FirstOrDefault(static own => own?.Id > 0);
        foreach (var backup in catalog.Usable.Where(backup => lineage is not null && lineage.Replaces(backup.Lineage) && !backup.IsReplacedBy(lineage)))
        {
            deployment.Record("backup of a stale member moved away", backup.FileName);
            deployment.SharedDisk.Rename(backup.Path, $"{Deployment.BackupDirectory}/unwanted-{backup.FileName}");
        }
    }

    private void MountLate(List<MemberService> services)
    {
        deployment.Record("backup directory mounted late", string.Join(' ', services));
        foreach (var service in services)
        {
            service.Disk.IsMounted = false;
            deployment.World.Timeline.After(deployment.Seconds(3, 18), () => service.Disk.IsMounted = true);
        }
    }

    private void LeaveRestoreFlagSometimes(string backup)
    {
        if (deployment.Random.NextBool(0.3))
        {
            deployment.Record("restore-from left in the flags", backup);
            deployment.RestoreFrom = backup;
        }
    }

    private Expectation ExpectNewHistory(ChainedWrite basis, IReadOnlyList<MemberService> members)
    {
        _history++;
        return Expect(basis, members);
    }

    private static void RunRecover(MemberService service, string backup, Action<MemberRecovery> command)
    {
        try
        {
            command(service.Recover(backup));
            service.DataReplaced();
        }
        catch (Exception refusal) when (refusal is InvalidDataException or IOException)
        {
            throw new ViolationException($"{RefusalRule}: recover on {service}: {refusal.Message}", refusal);
        }
    }
}
