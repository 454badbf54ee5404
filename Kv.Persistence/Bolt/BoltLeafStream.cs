namespace Kv.Persistence.Bolt;

/// <summary>A leaf page with its overflow, from a database that is still being received.</summary>
/// <param name="page">The page's bytes, overflow included; valid until the visitor returns.</param>
/// <param name="offset">Offset of the page in the database.</param>
public readonly ref struct BoltLeaf(ReadOnlySpan<byte> page, long offset)
{
    private readonly ReadOnlySpan<byte> _page = page;
    private readonly BoltPageHeader _header = BoltPageHeader.Read(page);

    /// <summary>Page number.</summary>
    public ulong Id => _header.Id;

    /// <summary>Number of records.</summary>
    public int Count => _header.Count;

    /// <summary>Offset in the database at which a part of this page begins, such as a record's value.</summary>
    public long OffsetOf(ReadOnlySpan<byte> part)
    {
        _page.Overlaps(part, out var at);                      // 0 for an empty part
        return offset + at;
    }

    /// <summary>A record.</summary>
    /// <returns>False when it is a bucket, or extends past the end of the page.</returns>
    public bool TryRead(int index, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        BoltElement.TryReadLeaf(_page, index, out var flags, out key, out value) && (flags & BoltElement.BucketFlag) == 0;
}

/// <summary>Receives a leaf; the next page is read when it returns.</summary>
public delegate void BoltLeafVisitor(BoltLeaf leaf);

/// <summary>
/// Finds the leaves of a database while it is being received, front to back. The meta pages that say which bucket a leaf belongs to
/// come later.
/// </summary>
/// <remarks>
/// <code>
///  pages    2 freelist │ 3 leaf │ 4 leaf + overflow 5 │ 6 branch │ …
///  pieces   ├─────────────┤├───────────┤├─────────┤      cut anywhere
///  visited              3            4
/// </code>
/// It reports only what each page says about itself. Only the whole database shows whether a leaf is part of a bucket (<see cref="BoltReader.LeafPages"/>).
/// </remarks>
/// <param name="pageSize">The page size; <see cref="BoltWriter.DefaultPageSize"/> for this service's files.</param>
public sealed class BoltLeafStream(int pageSize = BoltWriter.DefaultPageSize)
{
    private const int MaxPageBytes = 64 << 20;               // so that a damaged length cannot allocate all memory
    private byte[] _rest = [];
    private int _restBytes;
    private ulong _next = 2;                                   // after the two meta pages

    /// <summary>Reads the next bytes, the first being those after the two meta pages. O(bytes).</summary>
    /// <param name="piece">Not kept.</param>
    /// <param name="visit">Called for each leaf that is whole now, in order.</param>
    /// <exception cref="InvalidDataException">The bytes are not consecutive pages, or a page is larger than 64 MiB. The stream must not be used
    /// afterwards.</exception>
    public void Append(ReadOnlySpan<byte> piece, BoltLeafVisitor visit)
    {
        ArgumentNullException.ThrowIfNull(visit);
        while (_restBytes > 0 && !piece.IsEmpty)
        {
            var wanted = _restBytes < BoltPageHeader.Bytes ? BoltPageHeader.Bytes : BytesOf(_rest.AsSpan(0, _restBytes));
            var more = (int)Math.Min(wanted - _restBytes, piece.Length);
            if (_restBytes + more > _rest.Length)
            {
                Array.Resize(ref _rest, (int)Math.Min(wanted, Math.Max(_restBytes + more, _rest.Length * 2L)));
            }

            piece[..more].CopyTo(_rest.AsSpan(_restBytes));
            _restBytes += more;
            piece = piece[more..];
            if (_restBytes < BoltPageHeader.Bytes || _restBytes < BytesOf(_rest.AsSpan(0, _restBytes)))
            {
                continue;
            }

            Visit(_rest.AsSpan(0, _restBytes), visit);
            _restBytes = 0;
        }

        while (piece.Length >= BoltPageHeader.Bytes && piece.Length >= BytesOf(piece))
        {
            var bytes = (int)BytesOf(piece);
            Visit(piece[..bytes], visit);
            piece = piece[bytes..];
        }

        if (piece.IsEmpty)
        {
            return;
        }

        if (_rest.Length < piece.Length)
        {
            _rest = new byte[Math.Max(piece.Length, pageSize)];
        }

        piece.CopyTo(_rest);
        _restBytes = piece.Length;
    }

    private void Visit(ReadOnlySpan<byte> page, BoltLeafVisitor visit)
    {
        var offset = (long)_next * pageSize;
        _next += (ulong)(page.Length / pageSize);
        if (BoltPageHeader.Read(page).Kind == BoltPageKind.Leaf)
        {
            visit(new BoltLeaf(page, offset));
        }
    }

    /// <summary>The size in bytes of the page that begins here, including its overflow pages, so at least the size of one record.</summary>
    private long BytesOf(ReadOnlySpan<byte> page)
    {
        var header = BoltPageHeader.Read(page);
        var bytes = (header.Overflow + 1L) * pageSize;
        return header.Id == _next && bytes <= MaxPageBytes
            ? bytes
            : throw new InvalidDataException($"the header of page {_next} has page id {header.Id} and {header.Overflow} overflow pages");
    }
}
