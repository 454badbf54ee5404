using System.Buffers.Binary;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>Stores the stream of <see cref="OutgoingSegments"/> as files. One caller at a time.</summary>
/// <remarks>
/// Segments that are already here are verified and skipped, and a partly received one is continued. So a transfer resumes after a restart of either member,
/// and also with a newer checkpoint of the same leader. Each segment is verified and durable before it gets its name.
/// </remarks>
/// <param name="directory">The directory of checkpoints.</param>
/// <param name="manifestPath">The name of the manifest until <see cref="Finish"/>.</param>
/// <param name="admit">Gets the manifest and the number of bytes that are not here yet. It throws an <see cref="IOException"/> to refuse them.</param>
internal sealed class IncomingSegments(SegmentDirectory directory, string manifestPath, Action<OpenCheckpoint, long> admit) : IDisposable
{
    private const int MaxFailures = 3;
    private const long SyncBytes = 4 << 20;
    private readonly IDisk _disk = directory.Disk;
    private readonly SegmentReader _reader = new();
    private readonly byte[] _length = new byte[OutgoingSegments.LengthBytes];
    private List<SegmentInfo>? _segments;                      // null until the manifest has arrived
    private int _next;
    private IDiskFile? _file;                                  // the file that is being received, and its range in the stream
    private (long Start, long End) _range;
    private long _unsynced;
    private int _failures;
    private bool _isRefused;

    /// <summary>The offset in the stream of the next byte that is needed. It jumps ahead over files that are here, and back after a wrong checksum.</summary>
    public long Offset { get; private set; }

    /// <summary>Whether the manifest and all of its segments are here.</summary>
    public bool IsComplete => _next == _segments?.Count;

    private string ManifestTemporary => manifestPath + ".tmp";

    /// <summary>Adds the bytes at <see cref="Offset"/>.</summary>
    /// <exception cref="IOException">The disk is full or failing, or files have arrived damaged three times.</exception>
    public void Append(ReadOnlySpan<byte> chunk)
    {
        var start = Offset;
        var failuresBefore = _failures;

        // After a wrong checksum the rest is sent again, because this chunk may be the damaged one.
        while (_failures == failuresBefore && Offset < start + chunk.Length && !IsComplete)
        {
            var rest = chunk[(int)(Offset - start)..];
            if (Offset < _length.Length)
            {
                _length[Offset++] = rest[0];
            }
            else if (_file is null)
            {
                Begin();
            }
            else
            {
                Write(_file, rest[..(int)Math.Min(rest.Length, _range.End - Offset)]);
            }
        }
    }

    /// <summary>Gives the manifest its final name; it is durable with its segments when this returns.</summary>
    /// <exception cref="IOException">The disk is failing, or the stream is incomplete.</exception>
    public void Finish(string path)
    {
        if (!IsComplete)
        {
            throw new IOException($"the snapshot ends after {Offset} bytes, before its last segment");
        }

        _disk.SyncDirectory(directory.Path);
        Rename(manifestPath, path);
        _disk.SyncDirectory(directory.Path);
    }

    /// <summary>Closes the file that is being received. A later transfer continues it.</summary>
    public void Dispose() => _file?.Dispose();

    /// <summary>Deletes the received files that no other manifest lists.</summary>
    public void Delete()
    {
        Dispose();
        DeleteIfExists(ManifestTemporary);
        DeleteIfExists(manifestPath);
        directory.Sweep();
    }

    /// <summary>Ends a transfer that has failed. Its complete segments stay for the next one, unless it was refused or the disk is full.</summary>
    /// <exception cref="IOException">The disk is failing.</exception>
    public void Abandon(IOException failure)
    {
        if (_isRefused || failure is DiskFullException)
        {
            Delete();
            return;
        }

        // An incomplete file is not continued: after a failed sync, the cache may hold data that the disk lacks.
        Dispose();
        DeleteIfExists(ManifestTemporary);
        if (_next < _segments?.Count)
        {
            DeleteIfExists(directory.PartOf(_segments[_next]));
        }
    }

    private void Begin()
    {
        if (_segments is null)
        {
            var bytes = BinaryPrimitives.ReadInt32LittleEndian(_length);
            DeleteIfExists(ManifestTemporary);
            if (bytes <= 0)
            {
                throw new IOException($"the snapshot's manifest has {bytes} bytes");
            }

            _range = (Offset, Offset + bytes);
            _file = _disk.Open(ManifestTemporary, DiskOpen.Create);
            return;
        }

        var segment = _segments[_next];
        _range = (Offset, Offset + segment.Bytes);
        if (_disk.FileExists(directory.PathOf(segment)) && FindDamage(directory.PathOf(segment), segment) is null)
        {
            Offset = _range.End;
            _next += 1;
            return;
        }

        var part = directory.PartOf(segment);
        _file = _disk.Open(part, _disk.FileExists(part) ? DiskOpen.Write : DiskOpen.Create);
        var there = Math.Min(_file.Length, segment.Bytes - 1); // the last byte completes the file
        _file.SetLength(there);
        Offset += there;
    }

    private void Write(IDiskFile file, ReadOnlySpan<byte> bytes)
    {
        file.Write(bytes, Offset - _range.Start);
        Offset += bytes.Length;
        _unsynced += bytes.Length;
        if (_unsynced >= SyncBytes || Offset == _range.End)
        {
            file.Sync();
            _unsynced = 0;
        }

        if (Offset < _range.End)
        {
            return;
        }

        file.Dispose();
        _file = null;
        var damage = _segments is null ? EndManifest() : EndSegment(_segments[_next]);
        if (damage is null)
        {
            return;
        }

        _disk.Delete(damage.Path);
        Offset = _segments is null ? 0 : _range.Start;         // the manifest's length has no checksum of its own
        _failures++;
        if (_failures >= MaxFailures)
        {
            throw damage;
        }
    }

    /// <summary>Names the manifest, which protects its segments from then on, and deletes the files of an earlier transfer that it does not list.</summary>
    private DamagedFileException? EndManifest()
    {
        List<SegmentInfo> segments;
        try
        {
            using var received = CheckpointFile.Open(_disk, ManifestTemporary);
            segments = SegmentManifest.Read(received.Reader);
        }
        catch (DamagedFileException damage)
        {
            return damage;
        }

        Rename(ManifestTemporary, manifestPath);
        foreach (var (other, _) in ReceivedManifest.List(_disk, directory.Path).Where(other => ReceivedManifest.IsPartial(other.Path)))
        {
            if (other != manifestPath)
            {
                DeleteIfExists(other);
            }
        }

        directory.Sweep();
        using var manifest = CheckpointFile.Open(_disk, manifestPath);
        var missingBytes = segments.Where(segment => !_disk.FileExists(directory.PathOf(segment))).Sum(static segment => segment.Bytes);
        _isRefused = true;                                     // unless the call returns
        admit(manifest, missingBytes);
        _segments = segments;
        _isRefused = false;
        return null;
    }

    private DamagedFileException? EndSegment(SegmentInfo segment)
    {
        if (FindDamage(directory.PartOf(segment), segment) is { } damage)
        {
            return damage;
        }

        Rename(directory.PartOf(segment), directory.PathOf(segment));
        _next++;
        return null;
    }

    private DamagedFileException? FindDamage(string path, SegmentInfo segment)
    {
        try
        {
            using var file = _disk.Open(path, DiskOpen.Read);
            _reader.Verify(file, segment);
            return null;
        }
        catch (DamagedFileException damage)
        {
            return damage;
        }
    }

    private void Rename(string from, string to) => directory.WithoutSweep(() =>
    {
        _disk.Rename(from, to);
        return true;
    });

    private void DeleteIfExists(string path)
    {
        if (_disk.FileExists(path))
        {
            _disk.Delete(path);
        }
    }
}
