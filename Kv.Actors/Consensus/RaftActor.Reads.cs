using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private static readonly TimeSpan ReadRetry = TimeSpan.FromMilliseconds(500);

    private readonly ReadIndexBatcher _reads;
    private bool _isReadRoundQueued;
    private UnappliedLeaseChanges _leaseChanges = new();

    private void ReadIndex(RaftCommand.ReadIndex read)
    {
        _reads.Add(read.Waiter);
        if (_reads.CurrentRound == 0)
        {
            AskForReads();
            Drain(urgent: true);
        }
        else
        {
            QueueReadRound();
        }
    }

    private void AskLeaseIndex(RaftCommand.AskLeaseIndex ask)
    {
        // The lessor learns of a change of leadership through the store, so it is current only if the store has applied an entry of this term.
        var isLessorCurrent = _core.Role == Role.Leader && _applied.Term == _core.Term;
        var indexes = ask.Leases.Select(lease => isLessorCurrent ? _leaseChanges.IndexToAwait(_core.Log, ask.Confirmed, lease) : ask.Confirmed);
        ask.Answer.TrySetResult([.. indexes]);
    }

    /// <summary>Begins another round after the messages in the mailbox, so that it covers the reads among them.</summary>
    private void QueueReadRound()
    {
        if (!_isReadRoundQueued && _reads.MayBegin)
        {
            _isReadRoundQueued = true;
            Self.Tell(RaftCommand.BeginReadRound.Instance);
        }
    }

    private void BeginReadRound()
    {
        _isReadRoundQueued = false;
        AskForReads();
        Drain(urgent: true);
    }

    private void AskForReads()
    {
        // Without a leader, readers wait for one until they time out.
        while (_core.Leader != RaftConfig.None && _reads.TryBegin(MonotonicTime.Now(_setup.Shared.Clock), out var round))
        {
            AskForReads(round);
        }
    }

    private void AskForReads(ulong round)
    {
        var result = _core.ReadIndex(round);
        if (result.Status == ReadStatus.Answered)
        {
            _reads.Answer(round, new ReadIndexAnswer(result.Index, KvError.None));
        }
    }

    private void AnswerReads(IReadOnlyList<ReadState> confirmed)
    {
        foreach (var read in confirmed)
        {
            _reads.Answer(read.Context, new ReadIndexAnswer(read.Index, KvError.None));
        }

        if (confirmed.Count > 0)
        {
            QueueReadRound();
        }
    }
}
