using System.Security.Cryptography;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client.Administration;

/// <summary>A snapshot stream that verifies the checksum as the data arrives.</summary>
/// <remarks><code>
///   remaining   blob
///   65536       32 KiB of the database
///   32768       32 KiB
///   0           32 KiB                    the last part of the database
///   0           SHA-256 of the database   also part of the file
/// </code></remarks>
internal sealed class SnapshotStream(KvStream<SnapshotResponse> source) : Stream
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private ReadOnlyMemory<byte> _unread;
    private Task? _filling;
    private bool _hasDatabase;
    private bool _isWhole;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Waits until data is available or the stream ends.</summary>
    public async Task FillAsync()
    {
        while (_unread.IsEmpty && await NextAsync().ConfigureAwait(false) is { } part)
        {
            _unread = part.Blob.Memory;
            if (!_hasDatabase)
            {
                _hash.AppendData(part.Blob.Span);
                _hasDatabase = part.RemainingBytes == 0;
            }
            else if (part.Blob.Length > 0)
            {
                _isWhole = part.Blob.Span.SequenceEqual(_hash.GetHashAndReset())
                    ? true
                    : throw new IOException("The snapshot was corrupted in transit: its checksum is wrong. Take another one.");
            }
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty)
        {
            return 0;
        }

        var filling = _filling ??= FillAsync();                // a cancelled read leaves it running for the next
        await filling.WaitAsync(cancellationToken).ConfigureAwait(false);
        _filling = null;
        var count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => ReadAsync(buffer.AsMemory(offset, count)).AsTask().GetAwaiter().GetResult();

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            source.Dispose();
            _hash.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task<SnapshotResponse?> NextAsync()
    {
        try
        {
            return await source.ReadAsync().ConfigureAwait(false)
                ?? (_isWhole ? null : throw new IOException("The snapshot ended before it was complete. Take another one."));
        }
        catch (RpcException failure)
        {
            throw new KvUnavailableException($"The snapshot stream was interrupted: {failure.Status.Detail}. Take another one.", mayBeApplied: false, failure);
        }
    }
}
