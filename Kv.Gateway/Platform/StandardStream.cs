using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Kv.Gateway.Platform;

/// <summary>Unbuffered standard output or standard error.</summary>
/// <remarks>
/// .NET's console stream sends an escape sequence to a terminal before the first line, and a FileStream tracks its own offset and overwrites what other
/// processes have appended. If the reader has closed the pipe, the process ends by SIGPIPE, as etcd does, so that <c>server 2>&amp;1 | head</c> terminates. A
/// log on a socket is the exception: its reader is a service such as journald, and a member must outlive it.
/// </remarks>
internal sealed class StandardStream : SequentialStream
{
    private const int Interrupted = 4, WouldBlock = 11, WouldBlockMac = 35, BrokenPipe = 32;    // EINTR, EAGAIN, EPIPE

    private readonly int _descriptor;
    private readonly bool _isLog;

    private StandardStream(int descriptor, bool isLog) => (_descriptor, _isLog) = (descriptor, isLog);

    /// <summary>Opens standard output; writes are dropped if the process was started without it.</summary>
    /// <param name="isLog">Whether a socket without a reader makes writes fail instead of ending the process.</param>
    public static Stream Output(bool isLog = false) => OperatingSystem.IsWindows() ? Console.OpenStandardOutput() : Open(1, isLog);

    /// <summary>Opens standard error; writes are dropped if the process was started without it.</summary>
    /// <param name="isLog">Whether a socket without a reader makes writes fail instead of ending the process.</param>
    public static Stream Error(bool isLog = false) => OperatingSystem.IsWindows() ? Console.OpenStandardError() : Open(2, isLog);

    /// <summary>Creates a text writer for a standard stream that flushes after each call.</summary>
    public static TextWriter Text(Stream stream) => new StreamWriter(stream) { AutoFlush = true, NewLine = "\n" };

    /// <inheritdoc/>
    public override bool CanRead => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    /// <exception cref="IOException">The bytes cannot be written: a full disk under a file, for instance.</exception>
    [UnsupportedOSPlatform("windows")]
    public override unsafe void Write(ReadOnlySpan<byte> buffer)
    {
        fixed (byte* bytes = buffer)
        {
            for (nint written = 0; written < buffer.Length;)
            {
                var taken = Libc.Write(_descriptor, bytes + written, buffer.Length - written);
                if (taken >= 0)
                {
                    written += taken;
                    continue;
                }

                switch (Marshal.GetLastPInvokeError())
                {
                    case Interrupted:
                        break;
                    case WouldBlock or WouldBlockMac:
                        Libc.WaitUntilWritable(_descriptor);
                        break;
                    case BrokenPipe when !(_isLog && Libc.IsSocket(_descriptor)):
                        Libc.EndBy(Libc.BrokenPipe);
                        return;
                    case var error:
                        throw new IOException($"descriptor {_descriptor}: {new Win32Exception(error).Message}");
                }
            }
        }
    }

    /// <inheritdoc/>
    [UnsupportedOSPlatform("windows")]
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Flush()
    {
        // Nothing is buffered.
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    [UnsupportedOSPlatform("windows")]
    private static Stream Open(int descriptor, bool isLog) => Libc.IsInherited(descriptor) ? new StandardStream(descriptor, isLog) : Null;
}
