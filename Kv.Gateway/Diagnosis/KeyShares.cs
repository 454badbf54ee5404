using Kv.Actors.Apply;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Diagnosis;

/// <summary>Finds the prefixes and the single keys with the largest shares of a weight. Keys must be added in ascending order.</summary>
internal sealed class KeyShares
{
    private const int MaxNamed = 3;
    private const double NotableShare = 0.05;

    private readonly PrefixSums _prefixes = new();
    private readonly PriorityQueue<byte[], long> _heaviest = new();
    private long _total;

    public void Add(byte[] key, long weight)
    {
        if (weight == 0)
        {
            return;
        }

        _total += weight;
        _prefixes.Add(key, weight);
        _heaviest.Enqueue(key, weight);
        if (_heaviest.Count > MaxNamed)
        {
            _heaviest.Dequeue();
        }
    }

    /// <summary>Lists them; null if none stands out. No keys can be added afterwards.</summary>
    public string? Describe()
    {
        var deepest = _prefixes.Heaviest(MaxNamed);
        var folders = deepest is [{ Prefix: [] }] ? _prefixes.Overview(0).Take(MaxNamed) : deepest;
        var prefixes = folders.Select(folder => Name("prefix", folder.Prefix, folder.Weight));
        var keys = _heaviest.UnorderedItems.OrderByDescending(static key => key.Priority).Select(key => Name("key", key.Element, key.Priority));
        var named = prefixes.Concat(keys).OfType<string>().ToList();
        return named.Count > 0 ? string.Join(", ", named) : null;
    }

    private string? Name(string kind, byte[] key, long weight) =>
        (double)weight / _total is >= NotableShare and var share ? $"{kind} {RequestText.Of(key)} ({Words.Percent(share)})" : null;
}
