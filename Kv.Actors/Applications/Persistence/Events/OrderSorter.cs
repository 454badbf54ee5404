namespace Kv.Actors.Events;

/// <summary>An external merge sort of index entries: sorted runs go to a temporary file when they reach a size.</summary>
/// <param name="runBytes">Approximate memory for one run. The merge takes 8 KiB for each run.</param>
internal sealed class OrderSorter(int runBytes) : IDisposable
{
    private const int EntryBytes = 24;
    private const int NameOverheadBytes = 32;
    private const int EntriesPerRead = 128;

    private readonly List<OrderEntry> _entries = [];
    private readonly List<(long Start, int Count)> _runs = [];
    private FileStream? _file;
    private int _bytes;

    /// <summary>Adds an entry.</summary>
    /// <exception cref="IOException">The temporary file cannot be written.</exception>
    public void Add(OrderEntry entry)
    {
        var isSame = _entries.Count > 0 && entry.Name.AsSpan().SequenceEqual(_entries[^1].Name);
        _entries.Add(isSame ? entry with { Name = _entries[^1].Name } : entry);
        _bytes += EntryBytes + (isSame ? 0 : NameOverheadBytes + entry.Name.Length);
        if (_bytes >= runBytes)
        {
            WriteRun();
        }
    }

    /// <summary>Returns all entries in order. Call it once, after the last <see cref="Add"/>.</summary>
    public IEnumerable<OrderEntry> Sorted()
    {
        _entries.Sort();
        var next = new PriorityQueue<IEnumerator<OrderEntry>, OrderEntry>();
        foreach (var run in _runs.Select(ReadRun).Append(_entries))
        {
            Advance(run.GetEnumerator());
        }

        while (next.TryDequeue(out var run, out var entry))
        {
            yield return entry;
            Advance(run);
        }

        void Advance(IEnumerator<OrderEntry> run)
        {
            if (run.MoveNext())
            {
                next.Enqueue(run, run.Current);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _file?.Dispose();

    private void WriteRun()
    {
        _file ??= new FileStream(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, 4096, FileOptions.DeleteOnClose);
        _entries.Sort();
        _runs.Add((_file.Position, _entries.Count));
        using var writer = new BinaryWriter(_file, System.Text.Encoding.UTF8, leaveOpen: true);
        for (var i = 0; i < _entries.Count; i++)
        {
            _entries[i].Write(writer, i > 0 ? _entries[i - 1] : default);
        }

        _entries.Clear();
        _bytes = 0;
    }

    private IEnumerable<OrderEntry> ReadRun((long Start, int Count) run)
    {
        using var reader = new BinaryReader(_file!, System.Text.Encoding.UTF8, leaveOpen: true);
        var (buffer, last, at) = (new OrderEntry[EntriesPerRead], default(OrderEntry), run.Start);
        for (var left = run.Count; left > 0; left -= EntriesPerRead)
        {
            var count = Math.Min(left, EntriesPerRead);
            _file!.Position = at;                              // the other runs move it
            for (var i = 0; i < count; i++)
            {
                buffer[i] = last = OrderEntry.Read(reader, last);
            }

            at = _file.Position;
            foreach (var entry in buffer.Take(count))
            {
                yield return entry;
            }
        }
    }
}
