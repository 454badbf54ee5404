namespace Kv.Testing;

/// <summary>A file of a <see cref="SimDisk"/>: its durable bytes, and the writes since its last sync.</summary>
/// <param name="born">Creation time, as a counter.</param>
/// <param name="dated">Modification time, which a copy may keep.</param>
internal sealed class SimFile(long born, long dated)
{
    /// <summary>Creation time, as a counter of files. A copy never has the same value.</summary>
    public long Born { get; } = born;

    /// <summary>Modification time, on the same counter as <see cref="Born"/>.</summary>
    public long Dated { get; set; } = dated;

    // The arrays grow by doubling, so that appends do not copy the whole file. Their bytes beyond the length are zero.
    private ArraySegment<byte> _content = ArraySegment<byte>.Empty;
    private ArraySegment<byte> _durable = ArraySegment<byte>.Empty;
    private readonly List<(long Offset, byte[] Data)> _pending = [];

    /// <summary>The bytes that a reader sees; valid until the next change.</summary>
    public ReadOnlyMemory<byte> Content => _content;

    /// <summary>The synced bytes; valid until the next change.</summary>
    public ReadOnlyMemory<byte> Durable => _durable;

    /// <summary>Offset of a byte that the device cannot read any more; -1 for none.</summary>
    public long UnreadableAt { get; set; } = -1;

    public void Replace(byte[] content)
    {
        _pending.Clear();
        _durable = content.ToArray();
        _content = content.ToArray();
        UnreadableAt = -1;
    }

    public void Write(ReadOnlySpan<byte> data, long offset)
    {
        _content = Apply(_content, data, offset);
        _pending.Add((offset, data.ToArray()));
    }

    public void SetLength(long bytes)
    {
        _content = Resize(_content, (int)bytes);
        _durable = Resize(_durable, (int)bytes);   // like journaled metadata: the truncated bytes are lost with or without a sync
    }

    /// <summary>Makes the file durable. Copies only the writes since the last sync, so frequent syncs of a large file are cheap.</summary>
    public void Sync()
    {
        foreach (var (offset, data) in _pending)
        {
            _durable = Apply(_durable, data, offset);
        }

        _pending.Clear();
    }

    /// <summary>Simulates a failed sync on Linux: pages are marked clean without having been written.</summary>
    public void FailSync() => _pending.Clear();

    public void Crash(Random random, int sectorBytes, bool keepNothing)
    {
        foreach (var (offset, data) in _pending)
        {
            if (keepNothing)
            {
                break;
            }

            var how = random.Next(4);   // keep nothing, everything, random sectors, or a prefix
            var firstPart = random.Next(data.Length + 1);
            for (var at = 0; at < data.Length;)
            {
                var end = (int)Math.Min(data.Length, ((offset + at) / sectorBytes * sectorBytes) + sectorBytes - offset);
                var keep = how switch { 0 => 0, 1 => end - at, 2 => random.Next(2) * (end - at), _ => Math.Clamp(firstPart - at, 0, end - at) };
                if (keep > 0)
                {
                    _durable = Apply(_durable, data.AsSpan(at, keep), offset + at);
                }

                at = end;
            }
        }

        _pending.Clear();
        _content = _durable.ToArray();
    }

    private static ArraySegment<byte> Resize(ArraySegment<byte> content, int length)
    {
        var array = content.Array!;
        if (length < content.Count)
        {
            content.AsSpan(length).Clear();
        }
        else if (length > array.Length)
        {
            Array.Resize(ref array, Math.Max(length, 2 * array.Length));
        }

        return new ArraySegment<byte>(array, 0, length);
    }

    private static ArraySegment<byte> Apply(ArraySegment<byte> content, ReadOnlySpan<byte> data, long offset)
    {
        if (content.Count < offset + data.Length)
        {
            content = Resize(content, (int)offset + data.Length);
        }

        data.CopyTo(content.AsSpan((int)offset));
        return content;
    }
}
