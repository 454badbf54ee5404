namespace Kv.Gateway.Diagnosis;

/// <summary>A folder with the totals of its keys.</summary>
/// <param name="Prefix">Prefix of its keys; empty for all keys.</param>
/// <param name="Keys">Number of keys.</param>
/// <param name="Weight">Sum of their weights.</param>
internal sealed record FolderSum(byte[] Prefix, long Keys, long Weight);

/// <summary>Sums the weights of keys by folder and finds the heaviest folders. Keys must be added in ascending order.</summary>
/// <remarks>
/// Memory is bounded: it keeps the parent folders of the last key, and other folders only if they have a notable share of the total.
/// <code>
///  /registry/  60        events/ 20   pods/ 35 (30 of it in default/)   leases/ 5       the heaviest: pods/default/ 30, events/ 20, leases/ 5
/// </code>
/// A folder is replaced by its subfolders when they make up most of its weight.
/// </remarks>
internal sealed class PrefixSums
{
    private const byte Slash = (byte)'/';

    /// <summary>Maximum depth of folders that are counted separately.</summary>
    private const int MaxDepth = 8;

    /// <summary>A folder is notable when its weight is at least the total divided by this number.</summary>
    private const int NotablePart = 50;

    private const int MaxFolders = 4096;

    /// <summary>Number of top-level folders that are kept however small their share is.</summary>
    private const int MaxTopLevel = 10;

    private readonly List<Open> _open = [new Open(0)];
    private readonly List<FolderSum> _closed = [], _topLevel = [];
    private byte[] _last = [];

    /// <summary>Adds a key.</summary>
    /// <param name="key">Not less than the previous key.</param>
    public void Add(byte[] key, long weight)
    {
        var common = _last.AsSpan().CommonPrefixLength(key);
        while (_open[^1].Length > common)
        {
            Close();
        }

        for (var from = _open[^1].Length; _open.Count <= MaxDepth && key.AsSpan(from).IndexOf(Slash) is >= 0 and var slash;)
        {
            from += slash + 1;
            _open.Add(new Open(from));
        }

        _open[^1].Keys++;
        _open[^1].Weight += weight;
        _last = key;
    }

    /// <summary>Returns the heaviest folders, none of which contains another. No keys can be added afterwards.</summary>
    public IReadOnlyList<FolderSum> Heaviest(int most)
    {
        while (_open.Count > 0)
        {
            Close();
        }

        var whole = _closed[^1];
        var notable = _closed.Where(folder => folder.Weight > 0 && folder.Weight >= whole.Weight / NotablePart).ToList();
        return [.. Split(whole, notable).OrderByDescending(static folder => folder.Weight).Take(most)];
    }

    /// <summary>
    /// Returns the heaviest top-level folders. If one of them has most of the weight, as <c>/</c> has for Kubernetes, its heaviest subfolders follow. No keys
    /// can be added afterwards.
    /// </summary>
    public IReadOnlyList<FolderSum> Overview(int mostSubfolders)
    {
        var heaviest = Heaviest(mostSubfolders);
        return _topLevel is [var first, ..] && first.Weight > _closed[^1].Weight / 2
            ? [.. _topLevel, .. heaviest.Where(one => one.Prefix.Length > first.Prefix.Length && one.Prefix.AsSpan().StartsWith(first.Prefix))]
            : _topLevel;
    }

    private static IEnumerable<FolderSum> Split(FolderSum folder, List<FolderSum> notable)
    {
        var inner = notable.Where(one => one.Prefix.Length > folder.Prefix.Length && one.Prefix.AsSpan().StartsWith(folder.Prefix)).ToList();
        var next = inner.Where(one => !inner.Exists(other => other.Prefix.Length < one.Prefix.Length && one.Prefix.AsSpan().StartsWith(other.Prefix))).ToList();
        return folder.Weight == 0 ? []
            : next.Sum(static one => one.Weight) >= folder.Weight * 4 / 5 ? next.SelectMany(one => Split(one, inner))
            : [folder];
    }

    private void Close()
    {
        var folder = _open[^1];
        _open.RemoveAt(_open.Count - 1);
        _closed.Add(new FolderSum(_last[..folder.Length], folder.Keys, folder.Weight));
        if (_open.Count == 1 && (_topLevel.Count < MaxTopLevel || folder.Weight > _topLevel[^1].Weight))
        {
            _topLevel.Insert(_topLevel.FindLastIndex(one => one.Weight >= folder.Weight) + 1, _closed[^1]);
            if (_topLevel.Count > MaxTopLevel)
            {
                _topLevel.RemoveAt(MaxTopLevel);
            }
        }

        if (_open.Count > 0)
        {
            _open[^1].Keys += folder.Keys;
            _open[^1].Weight += folder.Weight;
        }

        if (_closed.Count > MaxFolders)
        {
            var sum = _open.Sum(static one => one.Weight);     // the total so far, which can only grow
            _closed.RemoveAll(one => one.Weight < sum / NotablePart);
        }
    }

    private sealed class Open(int length)
    {
        public int Length => length;

        public long Keys { get; set; }

        public long Weight { get; set; }
    }
}
