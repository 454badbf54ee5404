using Kv.Persistence.Threading;

namespace Kv.Actors.Replication;

/// <summary>Completes a batch's answers on the thread pool, in parts, so that a large batch is spread over several threads.</summary>
internal sealed class AnswerBatch : IThreadPoolWorkItem
{
    private const int RunLength = 64;
    private const int AtOnce = 2;
    private readonly List<Proposal> _proposals;
    private readonly int _from;

    private AnswerBatch(List<Proposal> proposals, int from)
    {
        _proposals = proposals;
        _from = from;
    }

    /// <summary>Completes the answers; a few are completed at once, as waking a thread would cost more.</summary>
    public static void Queue(List<Proposal> proposals, BackgroundExecutor executor)
    {
        if (proposals.Count <= AtOnce)
        {
            foreach (var proposal in proposals)
            {
                proposal.Complete();
            }

            return;
        }

        for (var from = 0; from < proposals.Count; from += RunLength)
        {
            executor.Queue(new AnswerBatch(proposals, from));
        }
    }

    /// <inheritdoc/>
    public void Execute()
    {
        var to = Math.Min(_from + RunLength, _proposals.Count);
        for (var i = _from; i < to; i++)
        {
            _proposals[i].Complete();
        }
    }
}
