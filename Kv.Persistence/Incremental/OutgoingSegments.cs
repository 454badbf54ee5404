using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>A manifest and its segments as one stream of bytes, which is read from the checkpoint's own files. One caller at a time.</summary>
/// <remarks><code>
///  length of the manifest, 4 bytes little-endian | manifest | first segment | second segment | …
/// </code>
/// The files stay open, so later checkpoints may delete them meanwhile. A segment is verified before its last byte is read, so that a receiver
/// never completes a segment that is damaged here, and a segment that the receiver skips costs nothing.
/// </remarks>
internal sealed class OutgoingSegments : IDisposable
{
    /// <summary>Size of the number that begins the stream.</summary>
    public const int LengthBytes = sizeof(int);

    private readonly byte[] _head;
    private readonly List<SegmentInfo> _segments;
    private readonly List<IDiskFile> _files = [];
    private readonly List<long> _ends = [];
    private readonly SegmentReader _reader = new();

    /// <summary>Opens the files.</summary>
    /// <param name="directory">The directory of the segments.</param>
    /// <param name="segments">The segments that it lists.</param>
    /// <exception cref="IOException">A file is missing, or the disk is failing.</exception>
    public OutgoingSegments(SegmentDirectory directory, IDiskFile manifest, List<SegmentInfo> segments)
    {
        _head = new byte[LengthBytes + manifest.Length];
        _segments = segments;
        var manifestBytes = manifest.Read(_head.AsSpan(LengthBytes), 0);
        BinaryPrimitives.WriteInt32LittleEndian(_head, manifestBytes);
        Bytes = _head.Length;
        try
        {
            foreach (var segment in segments)
            {
                _files.Add(directory.Open(segment));
                Bytes += segment.Bytes;
                _ends.Add(Bytes);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Length of the stream.</summary>
    public long Bytes { get; }

    /// <summary>The segments in the stream.</summary>
    public IReadOnlyList<SegmentInfo> Segments => _segments;

    /// <summary>Reads a part of the stream.</summary>
    /// <exception cref="IOException">A segment is damaged, or the disk is failing.</exception>
    public byte[] Read(long offset, int bytes)
    {
        var data = GC.AllocateUninitializedArray<byte>(bytes);
        var done = (int)Math.Clamp(_head.Length - offset, 0, bytes);
        _head.AsSpan((int)Math.Min(offset, _head.Length), done).CopyTo(data);
        while (done < bytes)
        {
            var found = _ends.BinarySearch(offset + done);
            var i = found < 0 ? ~found : found + 1;
            var left = _ends[i] - (offset + done);
            var piece = data.AsSpan(done, (int)Math.Min(bytes - done, left));
            if (piece.Length == left)
            {
                _reader.Verify(_files[i], _segments[i]);
            }

            SegmentReader.Read(_files[i], piece, _segments[i].Bytes - left);
            done += piece.Length;
        }

        return data;
    }

    /// <inheritdoc/>
    public void Dispose() => _files.ForEach(static file => file.Dispose());
}
