using System.Globalization;
using System.IO.Compression;
using Kv.Gateway.Config;

namespace Kv.Gateway.Logging;

/// <summary>A log file that is renamed with a timestamp before it grows too large, as in etcd.</summary>
/// <remarks><code>
///  etcd.log                             the current file
///  etcd-2026-01-02T03-04-05.678.log     rotated at that time; with .gz appended if compressed
/// </code>
/// A write is never split across files. The writing thread compresses and deletes old files before it continues.
/// </remarks>
internal sealed class RotatingFile : SequentialStream
{
    private const string TimeFormat = "yyyy-MM-dd'T'HH-mm-ss.fff", Compressed = ".gz";
    private readonly string _path;
    private readonly LogRotation _rotation;
    private readonly TimeProvider _clock;
    private AppendingFile _file;

    /// <summary>Opens the file; an existing file is appended to.</summary>
    /// <param name="path">Path of the current file.</param>
    /// <param name="rotation">Limits.</param>
    /// <param name="clock">For names and ages.</param>
    public RotatingFile(string path, LogRotation rotation, TimeProvider clock)
    {
        (_path, _rotation, _clock) = (path, rotation, clock);
        _file = new AppendingFile(path);
    }

    public override bool CanRead => false;

    public override bool CanWrite => true;

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        var length = _file.Size;
        Exception? failure = null;
        if (length > 0 && length + buffer.Length > (long)_rotation.MaxMegabytes << 20)
        {
            try
            {
                Rotate();
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                failure = failed;                              // thrown after the lines are written
            }
        }

        _file.Write(buffer);
        if (failure is not null)
        {
            throw new IOException($"{_path} could not be rotated: {failure.Message}", failure);
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush() => _file.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _file.Dispose();
        base.Dispose(disposing);
    }

    private (string Folder, string Prefix, string Extension) Parts =>
        (Path.GetDirectoryName(Path.GetFullPath(_path))!, Path.GetFileNameWithoutExtension(_path) + "-", Path.GetExtension(_path));

    private void Rotate()
    {
        var (folder, prefix, extension) = Parts;
        var now = _rotation.HasLocalTime ? _clock.GetLocalNow() : _clock.GetUtcNow();
        var aside = Path.Combine(folder, $"{prefix}{now.ToString(TimeFormat, CultureInfo.InvariantCulture)}{extension}");
        _file.Dispose();
        try
        {
            File.Move(_path, aside, overwrite: true);
        }
        finally
        {
            _file = new AppendingFile(_path);                  // keep logging even if the rename failed
        }

        if (_rotation.Compresses)
        {
            Compress(aside);
        }

        foreach (var old in Outdated(folder, prefix, extension))
        {
            File.Delete(old);
        }
    }

    private static void Compress(string file)
    {
        using (var from = File.OpenRead(file))
        using (var to = new GZipStream(new AppendingFile(file + Compressed), CompressionLevel.Fastest))
        {
            from.CopyTo(to);
        }

        File.Delete(file);
    }

    /// <summary>Returns the rotated files that exceed the count or age limit.</summary>
    private IEnumerable<string> Outdated(string folder, string prefix, string extension)
    {
        var aside = Directory.EnumerateFiles(folder, $"{prefix}*{extension}*")
            .Select(path => (Path: path, Time: TimeOf(Path.GetFileName(path), prefix, extension)))
            .Where(static file => file.Time is not null)
            .OrderByDescending(static file => file.Time)
            .ToList();
        var now = (_rotation.HasLocalTime ? _clock.GetLocalNow() : _clock.GetUtcNow()).DateTime;
        return aside
            .Where((file, place) =>
                (_rotation.MaxBackups > 0 && place >= _rotation.MaxBackups)
                    || (_rotation.MaxDays > 0 && now - file.Time > TimeSpan.FromDays(_rotation.MaxDays)))
            .Select(static file => file.Path);
    }

    private static DateTime? TimeOf(string name, string prefix, string extension)
    {
        var plain = name.EndsWith(Compressed, StringComparison.Ordinal) ? name[..^Compressed.Length] : name;
        return plain.Length == prefix.Length + "2026-01-02T03-04-05.678".Length + extension.Length && plain.EndsWith(extension, StringComparison.Ordinal)
            && DateTime.TryParseExact(plain[prefix.Length..^extension.Length], TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            ? time
            : null;
    }
}
