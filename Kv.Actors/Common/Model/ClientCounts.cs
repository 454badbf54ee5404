namespace Kv.Actors.Model;

/// <summary>Counts what each client holds of a <see cref="SharedLimit"/>. Thread-safe.</summary>
/// <typeparam name="TClient">Identifies a client.</typeparam>
internal sealed class ClientCounts<TClient>(SharedLimit limit)
    where TClient : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TClient, int> _counts = [];
    private long _used;

    public long Limit => limit.Total;

    /// <summary>Returns the client that holds the most; null if there is none. O(n).</summary>
    public TClient? FindLargest()
    {
        lock (_gate)
        {
            return _counts.DefaultIfEmpty().MaxBy(static held => held.Value).Key;
        }
    }

    /// <summary>Takes one for a client; false if the limit refuses it.</summary>
    /// <param name="client">The client.</param>
    /// <param name="isExempt">Whether it is counted without being refused.</param>
    public bool TryTake(TClient client, bool isExempt = false)
    {
        lock (_gate)
        {
            var own = _counts.GetValueOrDefault(client);
            if (!isExempt && !limit.Admits(_used, own))
            {
                return false;
            }

            _counts[client] = own + 1;
            _used++;
            return true;
        }
    }

    /// <summary>Returns one that the client has taken.</summary>
    public void Release(TClient client)
    {
        lock (_gate)
        {
            _used--;
            if (--_counts[client] == 0)
            {
                _counts.Remove(client);
            }
        }
    }
}
