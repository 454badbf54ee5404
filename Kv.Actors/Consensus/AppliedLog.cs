using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>The fields of an applied entry, without its data.</summary>
/// <param name="Revision">The store's revision after the entry.</param>
/// <param name="Time">When this member applied it, in milliseconds since 1970.</param>
internal readonly record struct AppliedEntry(ulong Index, ulong Term, EntryType Type, long Revision, long Time);

/// <summary>Receives an entry and its data, which is valid during the call; returns whether to continue.</summary>
internal delegate bool AppliedEntryReader(in AppliedEntry entry, ReadOnlySpan<byte> data);

/// <summary>The latest applied entries, which a member keeps in memory until they are in the continuous backup. Thread-safe.</summary>
/// <remarks>
/// The entries have consecutive indexes. They are copied into large arrays that are reused, because retained entries would fragment the heap (see
/// <see cref="LogRetention"/>).
/// </remarks>
/// <param name="maxBytes">Beyond this size, the oldest entries are dropped.</param>
internal sealed class AppliedLog(long maxBytes)
{
    private const int ChunkBytes = 256 << 10;
    private static readonly int _headerBytes = Unsafe.SizeOf<Header>();
    private readonly Lock _gate = new();
    private readonly List<Chunk> _chunks = [];
    private readonly Stack<byte[]> _spare = [];
    private long _bytes;

    /// <summary>Indexes of the first and the last entry; null without any.</summary>
    public (ulong First, ulong Last)? Range
    {
        get
        {
            lock (_gate)
            {
                return _chunks.Count == 0 ? null : (_chunks[0].First, _chunks[^1].Last);
            }
        }
    }

    /// <summary>The memory that the entries take.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Appends an entry. If it does not follow the last one, as after a snapshot from the leader, the earlier entries are dropped.</summary>
    /// <param name="revision">The store's revision after the entry.</param>
    /// <param name="time">In milliseconds since 1970.</param>
    public void Add(Entry entry, long revision, long time)
    {
        var header = new Header(new AppliedEntry(entry.Index, entry.Term, entry.Type, revision, time), entry.Data.Length);
        var bytes = _headerBytes + entry.Data.Length;
        lock (_gate)
        {
            if (_chunks.Count > 0 && _chunks[^1].Last + 1 != entry.Index)
            {
                Drop(_chunks.Count);
            }

            var chunk = _chunks is [.., var last] && last.Data.Length - last.Used >= bytes ? last : AddChunk(entry.Index, bytes);
            MemoryMarshal.Write(chunk.Data.AsSpan(chunk.Used), in header);
            entry.Data.Span.CopyTo(chunk.Data.AsSpan(chunk.Used + _headerBytes));
            (chunk.Used, chunk.Last) = (chunk.Used + bytes, entry.Index);
        }
    }

    /// <summary>Releases entries up to an index. Some of them may remain readable.</summary>
    public void Trim(ulong upTo)
    {
        lock (_gate)
        {
            Drop(_chunks.SkipLast(1).Count(chunk => chunk.Last <= upTo));
        }
    }

    /// <summary>Frees the arrays of released entries that have not been reused.</summary>
    public void FreeSpare()
    {
        lock (_gate)
        {
            _spare.Clear();
        }
    }

    /// <summary>Reads consecutive entries from an index on, until the reader declines or the next entry is missing.</summary>
    /// <param name="reader">Must be quick: the store waits for it, for one array at a time.</param>
    public void Read(ulong from, AppliedEntryReader reader)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_chunks.Find(chunk => chunk.Last >= from) is not { } chunk || chunk.First > from)
                {
                    return;
                }

                for (var at = 0; at < chunk.Used;)
                {
                    var header = MemoryMarshal.Read<Header>(chunk.Data.AsSpan(at));
                    if (header.Entry.Index >= from && !reader(header.Entry, chunk.Data.AsSpan(at + _headerBytes, header.DataBytes)))
                    {
                        return;
                    }

                    at += _headerBytes + header.DataBytes;
                }

                from = chunk.Last + 1;
            }
        }
    }

    /// <summary>Finds the last of the consecutive entries from an index on that meet a condition; null if the first does not, or is missing.</summary>
    public AppliedEntry? FindLast(ulong from, Func<AppliedEntry, bool> condition)
    {
        AppliedEntry? found = null;
        Read(from, (in entry, _) =>
        {
            var holds = condition(entry);
            found = holds ? entry : found;
            return holds;
        });
        return found;
    }

    private Chunk AddChunk(ulong first, int bytes)
    {
        var size = Math.Max(bytes, ChunkBytes);
        while (_chunks.Count > 0 && _bytes + size > maxBytes)
        {
            Drop(1);
        }

        var chunk = new Chunk(size == ChunkBytes && _spare.TryPop(out var spare) ? spare : GC.AllocateUninitializedArray<byte>(size), first);
        _chunks.Add(chunk);
        Interlocked.Add(ref _bytes, size);
        while (_spare.Count > 0 && _bytes + ((long)_spare.Count * ChunkBytes) > maxBytes)
        {
            _spare.Pop();
        }

        return chunk;
    }

    private void Drop(int count)
    {
        foreach (var chunk in CollectionsMarshal.AsSpan(_chunks)[..count])
        {
            Interlocked.Add(ref _bytes, -chunk.Data.Length);
            if (chunk.Data.Length == ChunkBytes)
            {
                _spare.Push(chunk.Data);
            }
        }

        _chunks.RemoveRange(0, count);
    }

    private readonly record struct Header(AppliedEntry Entry, int DataBytes);

    private sealed class Chunk(byte[] data, ulong first)
    {
        public byte[] Data => data;

        public ulong First => first;

        public ulong Last { get; set; }

        public int Used { get; set; }
    }
}
