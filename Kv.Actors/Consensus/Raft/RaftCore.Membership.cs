namespace Kv.Actors.Raft;

public sealed partial class RaftCore
{
    private ulong _pendingConfIndex;
    private ulong _confIndex;

    /// <summary>Proposes a change to one member.</summary>
    public ProposeResult ProposeConfChange(ConfChange change) =>
        ProposeConfChange(EntryType.ConfChange, RaftWire.Encode(change), change.AsV2());

    /// <summary>Proposes a change to any number of members, or with <see cref="ConfChangeV2.Leave"/> the end of a joint configuration.</summary>
    public ProposeResult ProposeConfChange(ConfChangeV2 change) =>
        ProposeConfChange(EntryType.ConfChangeV2, RaftWire.Encode(change), change);

    /// <summary>Puts a committed membership change into effect. To refuse a change, do not call this.</summary>
    /// <param name="index">The index of its entry. An index at or before the configuration in force changes nothing; a snapshot may have arrived in
    /// between.</param>
    /// <param name="change">The change, as it was proposed.</param>
    /// <returns>The configuration in force from here on.</returns>
    /// <exception cref="RaftBugException">The change does not fit the configuration: the log or the caller is wrong.</exception>
    public ConfState ApplyConfChange(ulong index, ConfChangeV2 change)
    {
        if (index <= _confIndex)
        {
            return _peers.Conf;
        }

        var conf = ConfChanger.Apply(_peers.Conf, change);
        _confIndex = index;
        _peers.Switch(conf, _log.LastIndex);
        if (Role == Role.Leader)
        {
            LeadWith(conf);
        }

        return conf;
    }

    /// <summary>Applies the change that a committed entry holds.</summary>
    /// <exception cref="RaftBugException">The change does not fit the configuration: the log or the caller is wrong.</exception>
    /// <exception cref="RaftWireException">The entry's bytes are not such a change.</exception>
    public ConfState ApplyConfChange(Entry entry) => ApplyConfChange(entry.Index, RaftWire.DecodeConfChange(entry));

    /// <summary>Whether a leader may begin a change to one member now: earlier ones are applied, and there is no joint configuration.</summary>
    public bool MayChangeMembership => Role == Role.Leader && _pendingConfIndex <= _log.Applied && !_peers.Conf.IsJoint;

    /// <summary>Adopts a membership from a snapshot or a restart.</summary>
    private void AdoptConf(ulong index, ConfState conf)
    {
        _confIndex = index;
        _peers.Switch(conf, _log.LastIndex);
    }

    private void LeadWith(ConfState conf)
    {
        if (_config.StepDownOnRemoval && !conf.IsVoter(_id))
        {
            BecomeFollower(Term, RaftConfig.None);
            return;
        }

        if (_transferTarget != RaftConfig.None && !conf.IsVoter(_transferTarget))
        {
            _transferTarget = RaftConfig.None;
        }

        if (CommitIfReached())
        {
            return;
        }

        foreach (var peer in _peers.All)
        {
            if (peer.Id != _id)
            {
                SendAppend(peer, evenIfEmpty: false);
            }
        }

        AnswerConfirmedReads();                        // the quorum may have become smaller
    }

    private ProposeResult ProposeConfChange(EntryType type, ReadOnlyMemory<byte> data, ConfChangeV2 change)
    {
        if (MayAppend() is { } refusal)
        {
            if (refusal != ProposeStatus.NoLeader)
            {
                return new(refusal);
            }

            return MayForward ? Forward([new Entry(0, 0, type, data)]) : new(refusal);
        }

        var status = AppendConfChange(type, data, change) ? ProposeStatus.Accepted : ProposeStatus.ConfChangeRefused;
        return new ProposeResult(status, Term, _log.LastIndex);
    }

    /// <summary>
    /// Appends a membership change. One at a time (thesis §4.1): a change that cannot start now becomes an empty entry, so that
    /// indexes stay as announced.
    /// </summary>
    private bool AppendConfChange(EntryType type, ReadOnlyMemory<byte> data, ConfChangeV2 change)
    {
        var joint = _peers.Conf.IsJoint;
        var mayStart = _pendingConfIndex <= _log.Applied && joint == change.IsLeave;
        if (!mayStart)
        {
            Append(EntryType.Normal, default);
            return false;
        }

        Append(type, data);
        _pendingConfIndex = _log.LastIndex;
        return true;
    }

    /// <summary>Ends a joint configuration that the leader leaves on its own, once everything up to it is applied.</summary>
    private void LeaveJointIfDue()
    {
        if (Role != Role.Leader || !_peers.Conf.AutoLeave || _log.Applied < _pendingConfIndex)
        {
            return;
        }
        // A removed leader keeps leading until the change that removes it is committed, so only a leadership transfer can prevent this step.
        // The next applied entry or the next quorum check tries again.
        if (_transferTarget != RaftConfig.None)
        {
            return;
        }

        AppendConfChange(EntryType.ConfChangeV2, RaftWire.Encode(ConfChangeV2.Leave), ConfChangeV2.Leave);
    }
}
