using Kv.Gateway.Platform;
using Kv.Persistence.Platform;

namespace Kv.Gateway.Logging;

/// <summary>An unbuffered file in which every write goes to the current end, even after another process has truncated or extended it.</summary>
/// <remarks>
/// <see cref="FileMode.Append"/> finds the end only once and then counts offsets itself, so logrotate's <c>copytruncate</c> would leave a hole
/// of NUL bytes. Linux appends atomically with <c>O_APPEND</c>; on other systems each write seeks to the end first.
/// </remarks>
internal sealed class AppendingFile : SequentialStream
{
    private readonly FileStream _file;
    private readonly bool _seeks;

    /// <summary>Opens a file, or creates it with mode 0600.</summary>
    /// <exception cref="IOException">It cannot be opened.</exception>
    public AppendingFile(string path, HeldFiles? held = null)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate,
            Access = FileAccess.Write,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        try
        {
            _file = (held ?? HeldFiles.OfSystem).Retry(() => new FileStream(path, options));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var reason = e is DirectoryNotFoundException ? $"open {path}: no such file or directory" : e.Message;
            throw new IOException($"open sink \"{path}\": {reason}", e);
        }

        _seeks = _file.CanSeek && !(OperatingSystem.IsLinux() && Libc.TrySetAppend(_file.SafeFileHandle));
    }

    /// <summary>The full path.</summary>
    public string Name => _file.Name;

    /// <summary>The current size in bytes; 0 for a pipe or terminal.</summary>
    public long Size => _file.CanSeek ? _file.Length : 0;

    /// <inheritdoc/>
    public override bool CanRead => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_seeks)
        {
            _file.Seek(0, SeekOrigin.End);
        }

        _file.Write(buffer);
    }

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Flush() => _file.Flush();

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        _file.Dispose();
        base.Dispose(disposing);
    }
}
