namespace Kv.Gateway.Http2;

/// <summary>Reads the header blocks of a connection, each of which may come in several frames (RFC 9113, section 4.3).</summary>
/// <remarks><code>
///  HEADERS 5         :method POST | :path /a | x: 12          Begin, Read: the last field is cut off, so its beginning is kept
///  CONTINUATION 5    34 | y: 5                                Read
///  CONTINUATION 5    z: 6, END_HEADERS                        Read returns true: the block is whole
/// </code>
/// Used by the connection's reader only.
/// </remarks>
/// <param name="memory">Accounts for a partly received field.</param>
/// <param name="knownFields">Names of the fields that the application reads.</param>
internal sealed class HeaderBlockReader(ClientMemory memory, byte[][] knownFields) : IDisposable
{
    private readonly HpackDecoder _decoder = new(knownFields);
    private readonly PooledBuffer _partialField = new();       // a field whose rest comes with the next frame
    private int _partialHeld;                                  // bytes of that field currently accounted for
    private int _parseAgainAt;                                 // length at which the field is parsed again

    /// <summary>Stream of the block that is being read; 0 between blocks.</summary>
    public int Stream { get; private set; }

    /// <summary>Whether the block ends the stream (END_STREAM).</summary>
    public bool EndsStream { get; private set; }

    /// <summary>Whether the block has a request's headers rather than trailers.</summary>
    public bool IsRequest { get; private set; }

    /// <summary>Whether the block's priority makes its stream depend on itself.</summary>
    public bool DependsOnItself { get; set; }

    public RequestHead Head { get; } = new();

    /// <summary>Whether all fields are allowed in trailers.</summary>
    public bool AreTrailersValid { get; private set; }

    public void Begin(int stream, bool endsStream, bool isRequest) => (Stream, EndsStream, IsRequest, AreTrailersValid) = (stream, endsStream, isRequest, true);

    /// <summary>Reads the next part of the block.</summary>
    /// <param name="part">Its bytes.</param>
    /// <param name="isLast">Whether this is the last part (END_HEADERS).</param>
    /// <returns>Whether the block is complete.</returns>
    /// <exception cref="Http2ConnectionException">The block is not valid HPACK, or holds much memory while memory is short.</exception>
    public bool Read(ReadOnlySpan<byte> part, bool isLast)
    {
        if (_partialField.Length > 0)
        {
            _partialField.Write(part);
            CountPartialField();
            if (!isLast && _partialField.Length < _parseAgainAt)
            {
                return false;
            }

            part = _partialField.Unread.Span;
        }

        var left = part;
        HpackRead read;
        while ((read = _decoder.Read(ref left, out var field)) == HpackRead.Field)
        {
            if (IsRequest)
            {
                Head.Add(field);
            }
            else
            {
                AreTrailersValid &= field.Kind != FieldKind.Invalid && !field.IsPseudo;
            }
        }

        if (read == HpackRead.Broken || (isLast && !left.IsEmpty))
        {
            throw new Http2ConnectionException(Http2Error.Compression, "a header block that cannot be read");
        }

        if (_partialField.Length > 0)
        {
            _partialField.Take(part.Length - left.Length);
        }
        else if (!isLast)
        {
            _partialField.Write(left);
        }

        _parseAgainAt = 2 * _partialField.Length;              // each attempt parses the field from its start, so wait until its length has doubled
        CountPartialField();
        if (isLast)
        {
            Stream = 0;
            _decoder.EndBlock();
        }

        return isLast;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _partialField.Dispose();
        CountPartialField();
    }

    /// <summary>Accounts for a partly received field, and ends the connection if the field is large while memory is short.</summary>
    private void CountPartialField()
    {
        if (_partialField.Length == _partialHeld)
        {
            return;
        }

        memory.Hold(_partialField.Length - _partialHeld, HeldFor.Request);
        _partialHeld = _partialField.Length;
        if (_partialHeld > ResponseMemory.Share && memory.IsBehind)
        {
            throw new Http2ConnectionException(Http2Error.EnhanceYourCalm, "a header field that does not end, while memory is short");
        }
    }
}
