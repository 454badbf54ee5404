using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;

namespace Kv.Actors.Replication;

/// <content>The core's output: the writes to the journal, and the messages, entries and reads that do not wait for them.</content>
internal sealed partial class RaftActor
{
    /// <summary>From this many ticks on, a write is reported to the leader while it is still in flight.</summary>
    private const int LongWriteTicks = 2;

    private static readonly TimeSpan _timerResolution = TimeSpan.FromMilliseconds(1);
    private readonly GroupCommit _group = new();
    private readonly SlowLeaderDetector _slowLeader;
    private bool _writing;
    private int _writeTicks;
    private MonotonicTime _writeStart;
    private bool _isFlushQueued;
    private MonotonicTime _groupTimerAt = MonotonicTime.Never;

    private TimeSpan PendingWriteTime => _writeTicks * _setup.Limits.TickInterval;

    /// <summary>Carries out the core's output, and begins the next write if none is in flight.</summary>
    /// <param name="urgent">
    /// Whether to handle the output at once during a write. Otherwise the messages in the mailbox come first, so that one append covers several proposals.
    /// </param>
    private void Drain(bool urgent = false)
    {
        ProposeLoss();
        UpdateIdleTimer();
        if (!WaitsForGroup() && !_writing)
        {
            TakeBatch();
        }
        else if (urgent)
        {
            DrainWithoutWrite();
        }
        else if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            Self.Tell(RaftCommand.Flush.Instance);
        }
    }

    private void Flush()
    {
        _isFlushQueued = false;
        Drain(urgent: true);
    }

    private void DrainWithoutWrite()
    {
        NoticeRole();
        ApplyAhead();
        Send(_core.TakeEarly());
        AnswerReads(_core.TakeReads());
    }

    /// <summary>Applies committed entries without waiting for this member's disk, unless a due checkpoint needs the log to catch up.</summary>
    private void ApplyAhead()
    {
        ApplyCommitted(_core.TakeCommitted(onlyDurable: _schedule.Phase == CheckpointPhase.Due));
        NoticeRole();
    }

    private void TakeBatch()
    {
        if (!_core.HasReady)
        {
            return;
        }

        _writing = true;
        _writeTicks = 0;
        NoticeRole();
        ApplyAhead();                                          // first, so that a client's answer does not wait for the messages to other members
        var ready = _core.TakeReady();
        Send(ready.Early);                                     // a leader's appends may overtake its own disk (thesis §10.2.1)
        AnswerReads(ready.Reads);
        if (ready.Events.Count == 0)
        {
            Finish(ready);
            return;
        }

        _writeStart = MonotonicTime.Now(_setup.Shared.Clock);
        Write(ready, 0);
    }

    /// <summary>Writes the events one after another. There are several only if they are too large for one write.</summary>
    private void Write(Ready ready, int at)
    {
        if (at + 1 < ready.Events.Count)
        {
            PersistAsync(ready.Events[at], _ =>
            {
                _writeTicks = 0;                               // the disk is responding
                Write(ready, at + 1);
            });
            return;
        }

        PersistAsync(ready.Events[at], static _ => { });
        DeferAsync(ready, Written);
    }

    private void Written(Ready ready)
    {
        var (now, log) = (MonotonicTime.Now(_setup.Shared.Clock), _core.Log);
        var awaited = log.Handed - Math.Min(log.Handed, Math.Max(log.Stable, log.Committed));
        _group.Written(now, now.Since(_writeStart), awaited, log.LastIndex);
        _slowLeader.Written(now.Since(_writeStart));
        _core.LongWriteMicroseconds = _writeTicks >= LongWriteTicks ? (ulong)PendingWriteTime.TotalMicroseconds : 0;
        Finish(ready);
    }

    private void Finish(Ready ready)
    {
        Send(ready.Late);                                      // votes and acknowledgements: durable first, then sent
        if (ready.Snapshot is { } snapshot)
        {
            ApplySnapshot(snapshot);
        }

        ApplyCommitted(ready.Committed);
        _core.Advance(ready);
        _writing = false;
        _writeTicks = 0;
        NoticeRole();
        SaveDueCheckpoint();
        Drain(urgent: true);
        EndStop();
    }

    private void ApplyCommitted(LogSlice committed)
    {
        if (committed.Count == 0)
        {
            return;
        }

        foreach (var entry in committed)
        {
            if (_core.Role == Role.Leader && !entry.Data.IsEmpty)
            {
                _setup.Shared.Metrics.ProposalBytes.Record(entry.Data.Length);
            }

            if (entry.IsConfChange)
            {
                ChangeMembers(entry);
            }
        }

        _retention.Committed(committed);
        _setup.Member.Status.PublishCommit(committed.LastIndex);
        _setup.Store.Tell(new StoreCommand.Apply(committed, _core.Term) { IsRecovery = _isReplaying });
    }

    /// <summary>Sends messages; those to members without a connection are dropped, because Raft retries everything.</summary>
    private void Send(IReadOnlyList<RaftMessage> messages)
    {
        _setup.Member.Status.HighestPossibleCommit = _core.HighestPossibleCommit;
        for (var i = 0; i < messages.Count; i++)
        {
            if (!_rollbackDetector.MaySend(messages[i]))
            {
                if (messages[i] is RaftMessage.InstallSnapshot)
                {
                    // Raft sends that member nothing else until it gets this report.
                    Self.Tell(new RaftCommand.SnapshotReported(messages[i].To, Delivered: false));
                }

                continue;
            }

            messages[i].ToIncarnation = _rollbackDetector.IncarnationOf(messages[i].To);
            if (messages[i] is RaftMessage.InstallSnapshot)
            {
                _setup.Peers.Tell(messages[i]);
            }
            else if (_peers.TryGetValue(messages[i].To, out var peer))
            {
                peer.Tell(messages[i]);
            }
        }
    }

    /// <summary>Whether the next write waits for more entries: see <see cref="GroupCommit"/>.</summary>
    private bool WaitsForGroup()
    {
        if (!_group.IsExpecting || _stop is not null)
        {
            return false;
        }

        var now = MonotonicTime.Now(_setup.Shared.Clock);
        var wait = _group.Wait(now, _core.Log.LastIndex);
        if (wait <= TimeSpan.Zero || _writing || !_core.Log.HasUnhanded || _core.Leader == RaftConfig.None)
        {
            return false;
        }

        if (now.Plus(wait + _timerResolution) < _groupTimerAt)
        {
            _groupTimerAt = now.Plus(wait);
            Timers.StartSingleTimer("group", RaftCommand.GroupTimeout.Instance, wait);
        }

        return true;
    }

    private void EndGroupWait()
    {
        _groupTimerAt = MonotonicTime.Never;
        Drain(urgent: true);
    }

    /// <summary>Times the write in flight. A leader whose disk alone does not respond steps down, or its heartbeats would prevent an election.</summary>
    private void CheckPendingWrite()
    {
        if (!_writing)
        {
            return;
        }

        _writeTicks++;
        if (_writeTicks >= LongWriteTicks)
        {
            _core.LongWriteMicroseconds = Math.Max(_core.LongWriteMicroseconds, (ulong)PendingWriteTime.TotalMicroseconds);
        }

        var isStalledLeader = _core.Role == Role.Leader && _writeTicks >= _setup.Config.ElectionTicks;
        if (isStalledLeader && SlowLeaderDetector.ShouldStepDown(_core, PendingWriteTime))
        {
            _log.Warning("the disk has not answered for an election timeout, this leader steps down: term {0}", _core.Term);
            _core.StepDown();
        }
    }

    /// <summary>Reports the speed of this member's disk, and transfers leadership if it stays much slower than the followers' disks.</summary>
    private void CheckDiskSpeed(MonotonicTime now)
    {
        var successor = _slowLeader.Tick(now, _core);
        _setup.Member.Status.WriteTime = _slowLeader.RecentWriteTime(now, _core);
        if (successor is null)
        {
            return;
        }

        _log.Warning(
            "this leader's disk is much slower than the other members' disks, so it transfers leadership",
            [
                ("local-member-id", _setup.Member.Status.Self), ("transferee-member-id", new NodeId(successor.Id)),
                ("local-write-duration", TimeSpan.FromMicroseconds(_core.WriteMicroseconds)),
                ("transferee-write-duration", TimeSpan.FromMicroseconds(successor.WriteMicroseconds)),
            ]);
        _setup.Shared.Metrics.SlowDiskTransfers.Add();
        _core.TransferLeader(successor.Id);
    }
}
