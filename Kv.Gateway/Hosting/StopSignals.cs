using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Kv.Gateway.Platform;

namespace Kv.Gateway.Hosting;

/// <summary>Handles signals as etcd does: SIGTERM and SIGINT stop the process gracefully.</summary>
/// <remarks><code>
///  TERM, INT    before <see cref="EndInOrder"/>, the process exits at once. After it, <see cref="Received"/> completes and later signals are ignored.
///               In both cases <see cref="Leave"/> terminates the process with that signal, so its parent sees 143 or 130
///  QUIT         exits at once with code 2. On Windows this is Ctrl+Break, which counts as INT, as in Go
///  HUP          exits at once, unless the parent had it ignored (nohup)
///  USR1, USR2,  ignored, although their default action terminates the process
///  ALRM …
/// </code>
/// A shell starts background jobs with SIGINT ignored, and .NET keeps that. This class enables the signal again.</remarks>
internal sealed class StopSignals : IDisposable
{
    private const int QuitExitCode = 2;

    /// <summary>USR1, USR2, ALRM, STKFLT, XCPU, VTALRM, PROF, IO, PWR, by their numbers on Linux.</summary>
    private static readonly int[] _harmless = [10, 12, 14, 16, 24, 26, 27, 29, 30];

    private readonly TaskCompletionSource<PosixSignal> _received = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Action<string, bool> _tell;
    private readonly bool _isWindows;
    private readonly PosixSignalRegistration[] _registrations;
    private volatile bool _inOrder;
    private int _isAsked;

    /// <summary>Installs the handlers.</summary>
    /// <param name="tell">Called for the first signal with its name (<c>terminated</c>), and whether the process exits as soon as it returns.</param>
    public StopSignals(Action<string, bool> tell)
        : this(tell, OperatingSystem.IsWindows())
    {
    }

    /// <summary>Installs the handlers with the rules of Windows or of Unix.</summary>
    internal StopSignals(Action<string, bool> tell, bool isWindows)
    {
        (_tell, _isWindows) = (tell, isWindows);
        if (!isWindows && OperatingSystem.IsLinux())
        {
            Libc.Default(Libc.Interrupt);
            Libc.Default(Libc.Terminate);
            Array.ForEach(_harmless, Libc.Ignore);
        }

        _registrations = [.. new[] { PosixSignal.SIGTERM, PosixSignal.SIGINT, PosixSignal.SIGQUIT }.Select(signal =>
            PosixSignalRegistration.Create(signal, Handle))];
    }

    /// <summary>Completes when a signal has requested a stop.</summary>
    public Task Received => _received.Task;

    /// <summary>From now on, a signal requests a graceful stop instead of terminating the process at once.</summary>
    public void EndInOrder() => _inOrder = true;

    /// <summary>Terminates the process with the signal that requested the stop, if there was one and nothing failed. Call it after the shutdown.</summary>
    /// <returns><paramref name="exitCode"/>, if it returns.</returns>
    public int Leave(int exitCode)
    {
        if (exitCode == 0 && _received.Task.IsCompletedSuccessfully && !_isWindows && !OperatingSystem.IsWindows())
        {
            Libc.EndBy(NumberOf(_received.Task.Result));
        }

        return exitCode;
    }

    /// <inheritdoc/>
    public void Dispose() => Array.ForEach(_registrations, static registration => registration.Dispose());

    internal void Handle(PosixSignalContext signal)
    {
        signal.Cancel = true;                                  // this class terminates the process
        if (signal.Signal == PosixSignal.SIGQUIT && !_isWindows)
        {
            _tell("quit", true);
            ThisProcess.EndWith(QuitExitCode);
        }

        if (Interlocked.Exchange(ref _isAsked, 1) != 0)
        {
            return;
        }

        var atOnce = !_inOrder;
        _tell(signal.Signal == PosixSignal.SIGTERM ? "terminated" : "interrupt", atOnce);
        _received.SetResult(signal.Signal);
        if (atOnce)
        {
            Environment.Exit(Leave(0));                        // Leave returns only on Windows
        }
    }

    [UnsupportedOSPlatform("windows")]
    private static int NumberOf(PosixSignal signal) => signal == PosixSignal.SIGTERM ? Libc.Terminate : Libc.Interrupt;
}
