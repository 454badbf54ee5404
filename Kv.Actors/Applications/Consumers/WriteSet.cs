using Kv.Actors.Events;

namespace Kv.Actors.Consumers;

/// <summary>Writes that are applied together, and the reads that they depend on. A later write of a key replaces an earlier one.</summary>
/// <remarks>
/// A transaction may not write a key twice, so a put splits a deleted range:
/// <code>
///  Delete [a, z)      ranges [a, z)
///  Put m              ranges [a, m) and (m, z); put m
/// </code>
/// </remarks>
internal sealed class WriteSet
{
    /// <summary>The revision of a value that is not committed yet.</summary>
    private const long Uncommitted = -1;

    /// <summary>The approximate cost of an operation besides its bytes.</summary>
    private const int OperationBytes = 32;

    private static readonly Comparer<byte[]> _order = Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    private readonly SortedDictionary<byte[], Known> _writes = new(_order), _reads = new(_order);
    private readonly List<(byte[] From, byte[] End)> _ranges = [];

    /// <summary>The longer of a transaction's two lists.</summary>
    public int Operations => Math.Max(_writes.Count + _ranges.Count, _reads.Count);

    /// <summary>The bytes of all reads and writes, including the writes that were replaced.</summary>
    public long Bytes { get; private set; }

    public bool HasRanges => _ranges.Count > 0;

    /// <summary>Returns what is known of a key after these writes; null if it must be read.</summary>
    public Known? Find(byte[] key)
    {
        if (_writes.TryGetValue(key, out var written))
        {
            return written;
        }

        return _ranges.Exists(range => Contains(range, key)) ? new Known(null, Uncommitted) : _reads.GetValueOrDefault(key);
    }

    /// <summary>Makes the writes depend on a key's value, unless that is null. Returns it.</summary>
    public Known? NoteRead(byte[] key, Known? found)
    {
        if (found is not null && _reads.TryAdd(key, found))
        {
            Bytes += OperationBytes + key.Length + (found.Value?.Length ?? 0);
        }

        return found;
    }

    /// <param name="value">Null deletes the key.</param>
    public void Set(byte[] key, ReadOnlyMemory<byte>? value)
    {
        _writes[key] = new Known(value, Uncommitted);
        Bytes += OperationBytes + key.Length + (value?.Length ?? 0);
        for (var at = _ranges.Count - 1; at >= 0; at--)
        {
            if (_ranges[at] is var range && Contains(range, key))
            {
                _ranges.RemoveAt(at);
                AddRange(range.From, key is [0] ? [] : key);     // as an end, this smallest key would mean all keys
                AddRange([.. key, 0], range.End);
            }
        }
    }

    /// <inheritdoc cref="ChangeContext.Delete"/>
    public void Delete(byte[] from, byte[] end)
    {
        if (end.Length == 0)
        {
            Set(from, null);
            return;
        }

        foreach (var key in _writes.Keys.Where(key => Contains((from, end), key)).ToList())
        {
            _writes.Remove(key);
        }

        AddRange(from, end);
    }

    /// <summary>Notes the commit of the earlier writes that this set has read.</summary>
    public void Committed(long revision)
    {
        foreach (var (key, read) in _reads.Where(static read => read.Value.ModRevision == Uncommitted).ToList())
        {
            _reads[key] = read with { ModRevision = read.Value is null ? 0 : revision };
        }
    }

    /// <summary>Adds the writes and reads of a later change.</summary>
    public void Add(WriteSet later)
    {
        foreach (var (key, read) in later._reads.Where(static read => read.Value.ModRevision != Uncommitted))
        {
            NoteRead(key, read);
        }

        foreach (var (from, end) in later._ranges)
        {
            Delete(from, end);
        }

        foreach (var (key, write) in later._writes)
        {
            Set(key, write.Value);
        }
    }

    /// <summary>Creates the write, on condition that the keys which were read are unchanged.</summary>
    public EventStoreWrite ToWrite()
    {
        var write = new EventStoreWrite();
        write.Conditions.AddRange(_reads.Select(static read => (read.Key, read.Value.ModRevision)));
        write.Deletes.AddRange(_ranges.Select(static range => (range.From, (byte[]?)range.End)));
        foreach (var (key, known) in _writes)
        {
            if (known.Value is { } value)
            {
                write.Puts.Add((key, value));
            }
            else
            {
                write.Deletes.Add((key, null));
            }
        }

        return write;
    }

    private static bool IsBefore(byte[] key, byte[] end) => end is [0] || _order.Compare(key, end) < 0;

    private static bool Contains((byte[] From, byte[] End) range, byte[] key) => _order.Compare(range.From, key) <= 0 && IsBefore(key, range.End);

    private void AddRange(byte[] from, byte[] end)
    {
        if (IsBefore(from, end))
        {
            _ranges.Add((from, end));
            Bytes += OperationBytes + from.Length + end.Length;
        }
    }

    /// <param name="Value">Null if the key does not exist.</param>
    public sealed record Known(ReadOnlyMemory<byte>? Value, long ModRevision);
}
