using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Proposals that wait for a leader, in order, until one is known or they time out, as in etcd.</summary>
/// <param name="capacity">The maximum number of waiting proposals; more are refused.</param>
internal sealed class LeaderlessProposals(int capacity)
{
    private readonly Queue<Proposal> _waiting = new();

    /// <summary>Number of proposals that wait.</summary>
    public int Count => _waiting.Count;

    /// <summary>Adds a proposal; false when too many wait already.</summary>
    public bool TryAdd(Proposal proposal)
    {
        if (_waiting.Count >= capacity)
        {
            return false;
        }

        _waiting.Enqueue(proposal);
        return true;
    }

    /// <summary>Offers each proposal once, in order; those that are not taken keep waiting.</summary>
    public void Offer(Func<Proposal, bool> take)
    {
        for (var count = _waiting.Count; count > 0; count--)
        {
            var proposal = _waiting.Dequeue();
            if (!take(proposal))
            {
                _waiting.Enqueue(proposal);
            }
        }
    }

    /// <summary>Removes the oldest proposal if it was made before <paramref name="deadline"/>.</summary>
    public bool TryTakeOverdue(MonotonicTime deadline, out Proposal? overdue)
    {
        overdue = _waiting.TryPeek(out var oldest) && oldest.Since < deadline ? _waiting.Dequeue() : null;
        return overdue is not null;
    }

    /// <summary>Divides proposals into messages below a size limit; one that exceeds it is sent alone.</summary>
    /// <param name="proposals">The proposals, in order.</param>
    /// <param name="maxBytes">The maximum total size of a message's requests.</param>
    public static IEnumerable<IReadOnlyList<Proposal>> Batches(IReadOnlyList<Proposal> proposals, long maxBytes)
    {
        var (batch, bytes) = (new List<Proposal>(), 0L);
        foreach (var proposal in proposals)
        {
            if (batch.Count > 0 && bytes + proposal.Bytes.Length > maxBytes)
            {
                yield return batch;
                (batch, bytes) = ([], 0);
            }

            batch.Add(proposal);
            bytes += proposal.Bytes.Length;
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }
}
