using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Batches this member's linearizable reads: one read-index round at a time, and reads that arrive meanwhile wait for the next.</summary>
/// <remarks>
/// A thousand concurrent readers therefore cause no more requests to the leader than one sequential reader. A round is resent if its message may be lost. The
/// response to any of its attempts is valid, because the index was taken after all of the round's readers arrived.
/// <code>
///  Add(a)  TryBegin -> 1     out: a
///  Add(b)  Add(c)            out: a       next: b c
///  Answer(1, index 7)        a gets 7     TryBegin -> 2, out: b c
/// </code>
/// Round numbers are unique across the member's incarnations. A leader's response to the previous incarnation may arrive late, in the same term, with an index
/// that is older than writes acknowledged since.
/// </remarks>
/// <param name="incarnation">This incarnation of the member.</param>
/// <param name="complete">Gives readers their answer. It must not keep the list.</param>
internal sealed class ReadIndexBatcher(Incarnation incarnation, Action<List<TaskCompletionSource<ReadIndexAnswer>>, ReadIndexAnswer> complete)
{
    private List<TaskCompletionSource<ReadIndexAnswer>> _out = [];
    private List<TaskCompletionSource<ReadIndexAnswer>> _next = [];
    private MonotonicTime _askedAt;
    private ulong _round = incarnation.RequestIdBase;

    /// <summary>Number of the current round; 0 for none.</summary>
    public ulong CurrentRound => _out.Count > 0 ? _round : 0;

    /// <summary>Number of readers without an answer.</summary>
    public int Count => _out.Count + _next.Count;

    /// <summary>Adds a reader.</summary>
    public void Add(TaskCompletionSource<ReadIndexAnswer> waiter) => _next.Add(waiter);

    /// <summary>Begins the next round, if there is no current one and a reader waits.</summary>
    public bool TryBegin(MonotonicTime now, out ulong round)
    {
        round = _round;
        if (_out.Count > 0 || _next.Count == 0)
        {
            return false;
        }

        (_out, _next) = (_next, _out);
        _askedAt = now;
        round = ++_round;
        return true;
    }

    /// <summary>Whether the current round was sent <paramref name="retry"/> ago and must be repeated.</summary>
    public bool IsOverdue(MonotonicTime now, TimeSpan retry)
    {
        if (_out.Count == 0 || now.Since(_askedAt) < retry)
        {
            return false;
        }

        _askedAt = now;
        return true;
    }

    /// <summary>Answers the readers of the current round; other rounds are ignored.</summary>
    public void Answer(ulong round, ReadIndexAnswer answer)
    {
        if (round == CurrentRound && round != 0)
        {
            Release(_out, answer);
        }
    }

    /// <summary>Fails the readers of the current round, as its leader is gone. Those of the next round keep waiting.</summary>
    public void LeaderLost() => Release(_out, new ReadIndexAnswer(0, KvError.LeaderChanged));

    /// <summary>Fails every reader.</summary>
    public void FailAll(KvError error)
    {
        Release(_out, new ReadIndexAnswer(0, error));
        Release(_next, new ReadIndexAnswer(0, error));
    }

    /// <summary>Removes readers that gave up, so that they do not accumulate while there is no leader.</summary>
    public void DropCompleted() => _next.RemoveAll(static waiter => waiter.Task.IsCompleted);

    private void Release(List<TaskCompletionSource<ReadIndexAnswer>> waiters, ReadIndexAnswer answer)
    {
        complete(waiters, answer);
        waiters.Clear();
    }
}
