using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>A state as a bbolt file that is produced while it is read, so that it needs no disk space. One reader at a time.</summary>
/// <remarks>
/// The state keeps compacted values and deleted segments alive, so it is released after <see cref="IdleLimit"/> without a read, or when
/// <see cref="RetainedStates"/> evicts it. Seeking backwards starts the file again.
/// </remarks>
internal sealed class SnapshotStream : Stream
{
    /// <summary>The longest time between two reads.</summary>
    internal static readonly TimeSpan IdleLimit = TimeSpan.FromMinutes(5);

    private const int PieceBytes = 256 << 10;
    private const string EvictedText = "the member needs the memory of this snapshot, whose state the store no longer holds: request a new one";

    private readonly BackgroundExecutor _executor;
    private readonly BoltMeta _meta;
    private readonly ITimer _idle;
    private readonly RetainedStates.State _retained;
    private volatile bool _isEvicted;
    private volatile Source? _source;                          // null once the state is released
    private ReadOnlyMemory<byte> _piece;
    private long _pieceStart;
    private long _position;
    private bool _isDisposed;

    /// <summary>Measures the file. O(records).</summary>
    public SnapshotStream(ExportedDatabase database, RetainedStates.State retained, BackgroundExecutor executor, TimeProvider clock)
    {
        _retained = retained;
        _executor = executor;
        _meta = database.Measure();
        _source = new Source(database.Pieces(_meta, PieceBytes));
        _idle = clock.CreateTimer(_ => Release(), state: null, IdleLimit, Timeout.InfiniteTimeSpan);
        retained.OnEvicted(() =>
        {
            _isEvicted = true;
            _source = null;
        });
    }

    /// <inheritdoc/>
    public override bool CanRead => !_isDisposed;

    /// <inheritdoc/>
    public override bool CanSeek => !_isDisposed;

    /// <inheritdoc/>
    public override bool CanWrite => false;

    /// <inheritdoc/>
    public override long Length => (long)_meta.HighWater * _meta.PageSize;

    /// <inheritdoc/>
    public override long Position
    {
        get => _position;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            _position = value;
        }
    }

    private bool IsInPiece => _position >= _pieceStart && _position < _pieceStart + _piece.Length;

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        var source = _source
            ?? throw new IOException(_isEvicted ? EvictedText : $"the snapshot was not read for {IdleLimit.TotalMinutes} minutes: request a new one");
        _idle.Change(IdleLimit, Timeout.InfiniteTimeSpan);
        var read = 0;
        while (read < buffer.Length && _position < Length)
        {
            MoveToPosition(source);
            var rest = _piece.Span[(int)(_position - _pieceStart)..];
            var bytes = Math.Min(rest.Length, buffer.Length - read);
            rest[..bytes].CopyTo(buffer[read..]);
            read += bytes;
            _position += bytes;
        }

        return read;
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <summary>Reads outside the thread pool if another piece is needed, because its values may have to come from the disk.</summary>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var isProduced = IsInPiece && _position + buffer.Length <= _pieceStart + _piece.Length;
        return isProduced
            ? new ValueTask<int>(Read(buffer.Span))
            : new ValueTask<int>(_executor.Run("snapshot", () => Read(buffer.Span), cancellationToken));
    }

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => Position = origin switch
    {
        SeekOrigin.Begin => offset,
        SeekOrigin.Current => _position + offset,
        _ => Length + offset,
    };

    /// <inheritdoc/>
    public override void Flush() => ObjectDisposedException.ThrowIf(_isDisposed, this);

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException("a snapshot is read-only");

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException("a snapshot is read-only");

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        _isDisposed = true;
        Release();
        _idle.Dispose();
        base.Dispose(disposing);
    }

    private void Release()
    {
        _source = null;
        _retained.Dispose();
    }

    private void MoveToPosition(Source source)
    {
        if (_position < _pieceStart)
        {
            source.Restart();
            _pieceStart = 0;
            _piece = default;
        }

        while (!IsInPiece)
        {
            _pieceStart += _piece.Length;
            _piece = default;                                  // its buffer is overwritten, even if the next piece fails
            _piece = source.Next();
        }
    }

    /// <summary>Holds the stream's only references to the state.</summary>
    private sealed class Source(IEnumerable<ReadOnlyMemory<byte>> pieces)
    {
        private IEnumerator<ReadOnlyMemory<byte>>? _cursor;

        public void Restart() => _cursor = null;

        public ReadOnlyMemory<byte> Next()
        {
            _cursor ??= pieces.GetEnumerator();
            return _cursor.MoveNext() ? _cursor.Current : throw new IOException("the snapshot cannot be continued after a failed read");
        }
    }
}
