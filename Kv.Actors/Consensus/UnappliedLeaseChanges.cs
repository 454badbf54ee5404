using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>Finds the entries of a leader's log that the store has yet to apply and that may change a lease. A renewal waits for these alone.</summary>
/// <remarks>Each entry is read at most once, and only if a renewal asks. An instance serves one term, in which the leader's log only grows.</remarks>
internal sealed class UnappliedLeaseChanges
{
    private readonly Dictionary<LeaseId, ulong> _lastChanges = [];
    private ulong _lastChangeOfAny;                            // the last entry that may change any lease
    private ulong _scanned;
    private ulong _pruneAt;

    /// <summary>Returns the index that the store must apply before it knows the state of a lease as of a read index.</summary>
    public ulong IndexToAwait(RaftLog log, ulong readIndex, LeaseId lease)
    {
        Prune(log.Applied);
        _scanned = Math.Max(_scanned, log.Applied);
        while (_scanned < readIndex)
        {
            Scan(log[++_scanned]);
        }

        _lastChanges.Remove(LeaseId.None);                     // a client may try to revoke it, but no lease has this id
        var last = Math.Max(_lastChangeOfAny, _lastChanges.GetValueOrDefault(lease));
        return Math.Min(last, readIndex);
    }

    /// <summary>Forgets applied changes, once all changes that were known at the last pruning are applied.</summary>
    private void Prune(ulong applied)
    {
        if (applied < _pruneAt || _lastChanges.Count == 0)
        {
            return;
        }

        _pruneAt = _scanned;
        foreach (var (lease, index) in _lastChanges)
        {
            if (index <= applied)
            {
                _lastChanges.Remove(lease);
            }
        }
    }

    private void Scan(Entry entry)
    {
        if (entry.Type != EntryType.Normal)
        {
            return;
        }

        var fields = new ProtoReader(entry.Data);
        while (fields.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case InternalRaftRequest.LeaseGrantFieldNumber:
                    _lastChanges[new LeaseId(LeaseGrantRequest.Parser.ParseFrom(fields.Bytes().Span).ID)] = entry.Index;
                    break;
                case InternalRaftRequest.LeaseRevokeFieldNumber:
                    _lastChanges[new LeaseId(LeaseRevokeRequest.Parser.ParseFrom(fields.Bytes().Span).ID)] = entry.Index;
                    break;
                case InternalRaftRequest.ModuleFieldNumber:
                    Scan(ModuleCommand.Parser.ParseFrom(fields.Bytes().Span), entry.Index);
                    break;
                case InternalRaftRequest.HeaderFieldNumber or InternalRaftRequest.PutFieldNumber or InternalRaftRequest.DeleteRangeFieldNumber
                    or InternalRaftRequest.TxnFieldNumber or InternalRaftRequest.CompactionFieldNumber or InternalRaftRequest.AlarmFieldNumber
                    or InternalRaftRequest.MemberAttributesFieldNumber or InternalRaftRequest.ClusterVersionSetFieldNumber
                    or InternalRaftRequest.DowngradeInfoSetFieldNumber or InternalRaftRequest.TenantChangeFieldNumber
                    or InternalRaftRequest.HistoryReleaseFieldNumber:
                case >= InternalRaftRequest.AuthEnableFieldNumber and <= InternalRaftRequest.AuthRoleRevokePermissionFieldNumber:
                    fields.Skip();
                    break;
                case InternalRaftRequest.LeaseCheckpointFieldNumber:
                    foreach (var checkpoint in LeaseCheckpointRequest.Parser.ParseFrom(fields.Bytes().Span).Checkpoints)
                    {
                        _lastChanges[new LeaseId(checkpoint.ID)] = entry.Index;
                    }

                    break;
                default:
                    // A takeover may change any lease. Waiting is always safe, also for a kind that is added later.
                    _lastChangeOfAny = entry.Index;
                    return;
            }
        }
    }

    private void Scan(ModuleCommand command, ulong index)
    {
        var module = Array.Find(StateModules.All, module => module.Id == command.Module);
        if (module is null)
        {
            _lastChangeOfAny = index;
        }
        else if (module.LeaseChangedBy(command.Command.Memory) is { } lease)
        {
            _lastChanges[lease] = index;
        }
    }
}
