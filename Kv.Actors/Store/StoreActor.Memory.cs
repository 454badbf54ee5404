using Kv.Actors.Membership;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <content>Raises and clears the alarm for memory, and stops a member that the keys have outgrown.</content>
internal sealed partial class StoreActor
{
    private static readonly TimeSpan _memoryInterval = TimeSpan.FromSeconds(1);

    private readonly MemoryAlarm _memoryAlarm;
    private Task _changingAlarm = Task.CompletedTask;

    /// <summary>Ends the snapshots of clients that keep too much memory. Call it before the next state is published.</summary>
    private void CheckRetainedMemory(in MvccStats next) => _setup.Member.Retained.Changed(
        _setup.Member.PublishedState.Current.Kv.Stats, next, _setup.Limits.Keys.LimitBytes, _setup.Limits.ValueMemoryBytes);

    /// <summary>Stops this member if it is too small. The others do not wait for a smaller member, so it needs the room to delete all keys.</summary>
    /// <exception cref="KeysDoNotFitException">The keys have outgrown it.</exception>
    private void CheckCapacity(ulong index)
    {
        var (capacity, stats) = (_setup.Limits.Keys, _machine.Store.Stats);
        if (capacity.BytesOf(stats) <= capacity.LimitBytes)
        {
            return;
        }

        if (_machine.Root.Takeover.IsActive)
        {
            capacity.CheckGrowth(stats, MemberSet.Empty);      // no member's limit stops the other cluster's writes
        }

        var limit = capacity.InCluster(_machine.Members, _setup.Member.Status.Self);
        var needsReserve = limit.Bytes > capacity.LimitBytes && IsNew(index);
        capacity.CheckGrowth(stats, _machine.Members, needsReserve ? stats.Keys * KeyMemory.DeletionBytes : 0);
    }

    /// <summary>Stops a member that has restored a backup without its history, if the cluster has decided to keep that history.</summary>
    private void CheckRestoredHistory()
    {
        var isOutvoted = _setup.Member.Status.Lineage is { IsPendingRestore: true, CompactsHistory: true } && !_machine.Lineage.CompactsHistory;
        var restored = _machine.Root.Kv;
        if (isOutvoted && restored.CompactRevision == restored.CurrentRevision)
        {
            throw new KeysDoNotFitException(
                "this member has restored no history, but another has kept the backup's history. Compact the cluster and replace this member, "
                + "or restore all members again, with the same kv.cluster.restore-bump-revision and the same memory");
        }
    }

    /// <param name="mayClear">Only the timer clears the alarm, so two members that disagree cannot fill the log.</param>
    private void CheckMemoryAlarm(StoreRoot root, bool mayClear = false)
    {
        if (!IsNew(root.AppliedIndex))
        {
            return;
        }

        var (isRaised, isWanted) = (root.Alarms.HasNoMemory, _memoryAlarm.IsWanted(root));
        if (!isRaised && !isWanted)
        {
            return;
        }

        var needsChange = isRaised != isWanted && (isWanted || mayClear);
        if (needsChange && _changingAlarm.IsCompleted && _memoryAlarm.IsDecidedHere(root))
        {
            _changingAlarm = _setup.SetMemoryAlarm(isWanted);
        }

        if (!Timers.IsTimerActive(nameof(MemoryCheckDue)))     // a proposal may be lost, and members connect without a log entry
        {
            Timers.StartSingleTimer(nameof(MemoryCheckDue), new MemoryCheckDue(), _memoryInterval);
        }
    }

    private void ReceiveMemoryChecks() => Receive<MemoryCheckDue>(_ => CheckMemoryAlarm(_machine.Root, mayClear: true));

    private sealed record MemoryCheckDue;
}
