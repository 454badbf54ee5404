using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>A record that a compaction has removed from a store.</summary>
/// <param name="Bytes">Its size, as <see cref="KvWire.BoltBytes"/> counts it.</param>
internal readonly record struct RemovedRecord(long Main, int Sub, int Bytes)
{
    /// <summary>The main and sub revision together.</summary>
    public Revision Revision => new(Main, Sub);
}

/// <summary>The records that compactions have removed from one store, in the order of their removal. Positions count from 0. Thread-safe.</summary>
/// <remarks>
/// An incremental checkpoint reads the entries between two roots (<see cref="MvccRoot.RemovalCount"/>) to learn which saved records are dead. A store gets a
/// new log whenever its content is replaced, so two roots with the same log belong to the same content.
/// </remarks>
internal sealed class RemovalLog
{
    private const int ChunkLength = 1024;

    private readonly Lock _lock = new();
    private readonly List<RemovedRecord[]> _chunks = [];       // the first one contains position _start
    private long _start;
    private long _end;

    /// <summary>Number of entries that have not been dropped.</summary>
    public long Retained
    {
        get
        {
            lock (_lock)
            {
                return _end - _start;
            }
        }
    }

    /// <summary>Appends an entry.</summary>
    public void Add(RemovedRecord record)
    {
        lock (_lock)
        {
            if (_end % ChunkLength == 0)
            {
                _chunks.Add(new RemovedRecord[ChunkLength]);
            }

            _chunks[^1][_end++ % ChunkLength] = record;
        }
    }

    /// <summary>Appends the entries from <paramref name="from"/> up to, but not including, <paramref name="to"/> to a list.</summary>
    /// <returns>False if any of them was dropped; the list is then unchanged.</returns>
    public bool TryRead(long from, long to, List<RemovedRecord> into)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(from);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(from, to);
        List<RemovedRecord[]> chunks;
        lock (_lock)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(to, _end);
            if (from == to || from < _start)
            {
                return from == to;
            }

            chunks = _chunks.GetRange(ChunkOf(from), ChunkOf(to - 1) - ChunkOf(from) + 1);
        }

        // Entries never change, so a long copy does not have to block the store's writer.
        into.EnsureCapacity(checked(into.Count + (int)(to - from)));
        foreach (var chunk in chunks)
        {
            var offset = (int)(from % ChunkLength);
            var length = (int)Math.Min(ChunkLength - offset, to - from);
            into.AddRange(chunk.AsSpan(offset, length));
            from += length;
        }

        return true;
    }

    /// <summary>Drops the entries before a position. Does nothing if they are dropped already.</summary>
    public void DropBefore(long position)
    {
        lock (_lock)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(position, _end);
            if (position > _start)
            {
                _chunks.RemoveRange(0, ChunkOf(position));
                _start = position;
            }
        }
    }

    private int ChunkOf(long position) => (int)((position / ChunkLength) - (_start / ChunkLength));
}
