using System.Buffers.Binary;
using System.Runtime.Versioning;
using System.Text;
using Kv.Persistence.Platform;
using Microsoft.Win32.SafeHandles;

namespace Kv.Persistence.Io;

/// <summary>Uses Linux's inotify to detect that a file is opened, even after it was replaced by a file of the same name.</summary>
/// <remarks><code>
///  one event:  watch 4 bytes | mask 4 | cookie 4 | length of the name 4 | name, padded with zeros
/// </code></remarks>
[SupportedOSPlatform("linux")]
internal sealed class InotifyWatch : IOpenWatch
{
    private const int NonBlocking = 0x800, CloseOnExec = 0x80000;
    private const uint Opened = 0x20, Overflowed = 0x4000;
    private const int HeadBytes = 16;

    private readonly SafeFileHandle _events;
    private readonly string _name;
    private readonly byte[] _buffer = new byte[4096];

    private InotifyWatch(SafeFileHandle events, string name) => (_events, _name) = (events, name);

    /// <summary>Watches a file; null if the system does not allow it, or the user's limit of watches is reached.</summary>
    public static InotifyWatch? Open(string path)
    {
        var events = LinuxCalls.BeginWatching(NonBlocking | CloseOnExec);
        if (!events.IsInvalid && LinuxCalls.AddWatch(events, Path.GetDirectoryName(Path.GetFullPath(path))!, Opened) >= 0)
        {
            return new InotifyWatch(events, Path.GetFileName(path));
        }

        events.Dispose();
        return null;
    }

    /// <inheritdoc/>
    public bool WasOpened()
    {
        var found = false;
        for (nint read; (read = LinuxCalls.Read(_events, ref _buffer[0], _buffer.Length)) > 0;)
        {
            for (var at = 0; at < read;)
            {
                var head = _buffer.AsSpan(at, HeadBytes);
                var name = _buffer.AsSpan(at + HeadBytes, BinaryPrimitives.ReadInt32LittleEndian(head[12..]));
                found |= (BinaryPrimitives.ReadUInt32LittleEndian(head[4..]) & Overflowed) != 0 || Encoding.UTF8.GetString(name.TrimEnd((byte)0)) == _name;
                at += HeadBytes + name.Length;
            }
        }

        return found;
    }

    /// <inheritdoc/>
    public void Dispose() => _events.Dispose();
}
