using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Kv.Gateway.Platform;

/// <summary>Writes a line to standard error and exits with 1, without allocating or waiting.</summary>
/// <remarks>The runtime allocates when it compiles or links a call. So the constructor makes the same calls once, with arguments that have no effect.</remarks>
internal sealed class PreparedExit
{
    private const int StandardError = 2;

    private readonly string _text;
    private readonly byte[] _line = [];
    private readonly nint _exit;
    private volatile bool _isLogged;
    private int _runs;

    public PreparedExit(string line)
    {
        _text = line;
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var program = NativeLibrary.GetMainProgramHandle();
        _exit = NativeLibrary.GetExport(program, "_exit");
        _line = Libc.IsInherited(StandardError) ? Encoding.UTF8.GetBytes($"{line}\n") : [];
        WriteAndCall(bytes: 0, NativeLibrary.GetExport(program, "abs"));
    }

    /// <summary>Whether the log already has the reason, so that the exit writes no line.</summary>
    public bool IsLogged { get => _isLogged; set => _isLogged = value; }

    /// <summary>Ends the process. It returns if another thread is doing that, which a collection can suspend after its line.</summary>
    public void Run()
    {
        if (Interlocked.Increment(ref _runs) > 1)
        {
            return;
        }

        if (OperatingSystem.IsWindows())
        {
            Environment.FailFast(_text);
        }
        else
        {
            WriteAndCall(_isLogged ? 0 : _line.Length, _exit);
        }
    }

    [UnsupportedOSPlatform("windows")]
    [MethodImpl(MethodImplOptions.NoInlining)]
    private unsafe void WriteAndCall(int bytes, nint function)
    {
        var writable = Libc.IsWritable(StandardError) ? bytes : 0;
        fixed (byte* line = _line)
        {
            _ = Libc.Write(StandardError, line, writable);
        }

        ((delegate* unmanaged<int, void>)function)(1);
    }
}
