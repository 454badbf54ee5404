namespace Kv.Actors.State;

/// <summary>The hashes of the last ten compactions, which HashKV returns for exactly their revisions. Immutable.</summary>
/// <remarks>Members compare them. Each hash covers the same records on every member, regardless of when that member ran the compaction.</remarks>
public sealed class CompactionHashes
{
    /// <summary>Number of hashes kept.</summary>
    public const int Kept = 10;

    private readonly KvHash[] _hashes;

    private CompactionHashes(KvHash[] hashes) => _hashes = hashes;

    /// <summary>The list before any compaction.</summary>
    public static CompactionHashes None { get; } = new([]);

    /// <summary>The hashes by ascending revision.</summary>
    public ReadOnlySpan<KvHash> All => _hashes;

    /// <summary>Adds a hash and returns the new list, without the one of the lowest revision if there were ten.</summary>
    public CompactionHashes With(KvHash hash)
    {
        KvHash[] hashes = [.. _hashes, hash];
        Array.Sort(hashes, static (a, b) => a.HashRevision.CompareTo(b.HashRevision));
        return new CompactionHashes(hashes.Length > Kept ? hashes[1..] : hashes);
    }

    /// <summary>Finds the hash taken by the compaction at <paramref name="revision"/>.</summary>
    public bool TryGet(long revision, out KvHash hash)
    {
        foreach (var kept in _hashes)
        {
            if (kept.HashRevision == revision)
            {
                hash = kept;
                return true;
            }
        }

        hash = default;
        return false;
    }
}
