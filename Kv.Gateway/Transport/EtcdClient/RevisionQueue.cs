using Kv.Actors.Protos.Mvccpb;

namespace Kv.Gateway.EtcdClient;

/// <summary>Another cluster's events that wait to be replicated, in order. They are taken in whole revisions.</summary>
internal sealed class RevisionQueue
{
    private readonly Queue<Event> _events = new();

    public bool IsEmpty => _events.Count == 0;

    /// <summary>Adds the events of a watch response, which holds whole revisions.</summary>
    public void Add(IEnumerable<Event> events)
    {
        foreach (var change in events)
        {
            _events.Enqueue(change);
        }
    }

    /// <summary>Takes the next revisions.</summary>
    /// <param name="aimBytes">No further revision is added once keys and values reach this size.</param>
    /// <returns>At least one revision, unless the queue is empty.</returns>
    public List<Event> Take(long aimBytes)
    {
        var (taken, bytes) = (new List<Event>(), 0L);
        while (_events.TryPeek(out var next) && (bytes < aimBytes || next.Kv.ModRevision == taken[^1].Kv.ModRevision))
        {
            taken.Add(_events.Dequeue());
            bytes += next.Kv.Key.Length + next.Kv.Value.Length;
        }

        return taken;
    }
}
