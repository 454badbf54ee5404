using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Batches this member's linearizable reads into read-index rounds, of which a limited number are in flight.</summary>
/// <remarks>
/// A read never joins a round that has begun, because the round's index may be older than the read. The answer to a round is valid for all earlier rounds too,
/// and for each attempt of a round that was resent: its index was taken after all their readers arrived.
/// <code>
///  Add(a)  TryBegin -> 1     in flight: 1 (a)
///  Add(b)  TryBegin -> 2     in flight: 1 (a), 2 (b)
///  Add(c)  Add(d)            in flight: 1 (a), 2 (b)     next: c d, if the limit is 2
///  Answer(2, index 7)        a and b get 7               TryBegin -> 3 (c d)
/// </code>
/// Round numbers are unique across the member's incarnations. A leader's response to the previous incarnation may arrive late, in the same term, with an index
/// that is older than writes acknowledged since.
/// </remarks>
/// <param name="incarnation">This incarnation of the member.</param>
/// <param name="maxRounds">The limit of rounds in flight.</param>
/// <param name="complete">Gives readers their answer. It must not keep the list.</param>
internal sealed class ReadIndexBatcher(Incarnation incarnation, int maxRounds, Action<List<TaskCompletionSource<ReadIndexAnswer>>, ReadIndexAnswer> complete)
{
    private readonly Queue<Round> _inFlight = [];
    private readonly Stack<List<TaskCompletionSource<ReadIndexAnswer>>> _spare = [];
    private List<TaskCompletionSource<ReadIndexAnswer>> _next = [];
    private MonotonicTime _retriedAt;
    private ulong _round = incarnation.RequestIdBase;

    /// <summary>Number of the newest round in flight; 0 for none.</summary>
    public ulong CurrentRound => _inFlight.Count > 0 ? _round : 0;

    /// <summary>Number of readers without an answer.</summary>
    public int Count => _inFlight.Sum(static round => round.Waiters.Count) + _next.Count;

    /// <summary>Whether a reader waits for the next round, and the limit allows it.</summary>
    public bool MayBegin => _next.Count > 0 && _inFlight.Count < maxRounds;

    public void Add(TaskCompletionSource<ReadIndexAnswer> waiter) => _next.Add(waiter);

    /// <summary>Begins the next round, if <see cref="MayBegin"/>.</summary>
    public bool TryBegin(MonotonicTime now, out ulong round)
    {
        round = _round;
        if (!MayBegin)
        {
            return false;
        }

        round = ++_round;
        _inFlight.Enqueue(new Round(round, now, _next));
        _next = _spare.TryPop(out var empty) ? empty : [];
        return true;
    }

    /// <summary>Whether a round has had no answer for <paramref name="retry"/>, so that <see cref="CurrentRound"/> must be repeated.</summary>
    public bool IsOverdue(MonotonicTime now, TimeSpan retry)
    {
        if (!_inFlight.TryPeek(out var oldest) || now.Since(oldest.Since > _retriedAt ? oldest.Since : _retriedAt) < retry)
        {
            return false;
        }

        _retriedAt = now;
        return true;
    }

    /// <summary>Answers the readers of a round and of the earlier ones. A round that is not in flight is ignored.</summary>
    public void Answer(ulong round, ReadIndexAnswer answer)
    {
        while (round <= _round && _inFlight.TryPeek(out var oldest) && oldest.Number <= round)
        {
            _inFlight.Dequeue();
            Release(oldest.Waiters, answer);
            _spare.Push(oldest.Waiters);
        }
    }

    /// <summary>Fails the readers of the rounds in flight, as their leader is gone. Those of the next round keep waiting.</summary>
    public void LeaderLost() => Answer(_round, new ReadIndexAnswer(0, KvError.LeaderChanged));

    /// <summary>Fails every reader.</summary>
    public void FailAll(KvError error)
    {
        Answer(_round, new ReadIndexAnswer(0, error));
        Release(_next, new ReadIndexAnswer(0, error));
    }

    /// <summary>Removes readers that gave up, so that they do not accumulate while there is no leader.</summary>
    public void DropCompleted() => _next.RemoveAll(static waiter => waiter.Task.IsCompleted);

    private void Release(List<TaskCompletionSource<ReadIndexAnswer>> waiters, ReadIndexAnswer answer)
    {
        complete(waiters, answer);
        waiters.Clear();
    }

    private readonly record struct Round(ulong Number, MonotonicTime Since, List<TaskCompletionSource<ReadIndexAnswer>> Waiters);
}
