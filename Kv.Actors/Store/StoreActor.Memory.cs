using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <content>Raises the alarm when the keys fill their memory. Each member checks, whichever member or protocol has proposed the writes.</content>
internal sealed partial class StoreActor
{
    private bool _hasReportedMemory;

    /// <summary>Ends the snapshots of clients that keep too much memory. Call it before the next state is published.</summary>
    private void CheckRetainedMemory(in MvccStats next) => _setup.Member.Retained.Changed(
        _setup.Member.PublishedState.Current.Kv.Stats, next, _setup.Limits.KeyMemoryBytes, _setup.Limits.ValueMemoryBytes);

    private void CheckKeyMemory(StoreRoot root, IReadOnlyList<KeyVersion> changes)
    {
        var limit = KeyMemoryLimit.Of(root.Members, _setup.Member.Status.Self, _setup.Limits.KeyMemoryBytes);
        if (!limit.IsReachedBy(root.Kv.Stats) || !IsNew(root.AppliedIndex))
        {
            _hasReportedMemory = false;
            return;
        }

        if (!_hasReportedMemory)
        {
            _hasReportedMemory = true;
            _log.Warning("{0}", limit.DescribeFull(root.Kv.Stats));
        }

        var isRaised = root.Alarms.Contains(_setup.Member.Status.Self, AlarmType.Nospace);
        if (!isRaised && changes.Any(static change => !change.IsTombstone))
        {
            _setup.RaiseNoSpace();
        }
    }
}
