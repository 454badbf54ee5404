using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>Temporary files for values that must leave memory before a checkpoint has them, and that the log does not have. Thread-safe.</summary>
/// <remarks>
/// Modules compute such values, so a small entry can add many. A file is deleted as soon as it is open, and is never synced, because a replay computes its
/// values again. Its space returns when no version refers to it any more.
/// </remarks>
/// <param name="directory">The directory of the checkpoints.</param>
/// <param name="openReader">Creates the reader of a new file.</param>
internal sealed class SpilledValues(IDisk disk, string directory, Func<IDiskFile, ValueFile> openReader) : IValueOverflow
{
    private const long FileBytes = 64 << 20;

    /// <summary>The free space is measured once for this many bytes.</summary>
    private const long BytesPerMeasurement = 1 << 20;

    private readonly Lock _gate = new();
    private (IDiskFile Writer, ValueFile Reader)? _current;
    private long _offset;
    private long _granted;
    private long _files;
    private long _bytes;

    /// <inheritdoc/>
    public ValuePlace? TryAdd(ReadOnlySpan<byte> value, uint checksum)
    {
        lock (_gate)
        {
            try
            {
                return HasRoomFor(value.Length) ? Add(value, checksum) : null;
            }
            catch (IOException)
            {
                _current = null;                               // the log and the checkpoints report a full or failing disk
                return null;
            }
        }
    }

    /// <summary>Ends the current file after a checkpoint, so that later values do not keep it open.</summary>
    /// <returns>The bytes that were written since the last call.</returns>
    public long EndFile()
    {
        lock (_gate)
        {
            var bytes = _bytes;
            (_current, _bytes) = (null, 0);
            return bytes;
        }
    }

    private bool HasRoomFor(int bytes)
    {
        if (_granted >= bytes)
        {
            return true;
        }

        // The next checkpoint writes the same values, and needs room for them while these files are open.
        var wanted = Math.Max(bytes, BytesPerMeasurement);
        _granted = LogReserve.Available(disk, directory) >= _bytes + (2 * wanted) ? wanted : 0;
        return _granted > 0;
    }

    private ValuePlace Add(ReadOnlySpan<byte> value, uint checksum)
    {
        if (_current is null || _offset >= FileBytes)
        {
            _current = Create();
            _offset = 0;
        }

        var (file, reader) = _current.Value;
        file.Write(value, _offset);
        var place = reader.PlaceOf(_offset, value.Length, checksum);
        _offset += value.Length;
        _bytes += value.Length;
        _granted -= value.Length;
        return place;
    }

    private (IDiskFile Writer, ValueFile Reader) Create()
    {
        var path = FormattableString.Invariant($"{directory}/values-{++_files}.db.tmp");       // after a crash, deleted with the unfinished checkpoints
        var file = disk.Open(path, DiskOpen.Create);
        disk.Delete(path);
        return (file, openReader(file));
    }
}
