using System.Runtime.InteropServices;
using Kv.Gateway.Unix;

namespace Kv.Gateway.Hosting;

/// <summary>Handles signals as etcd does: SIGTERM and SIGINT stop the process in order, and every other one has its usual effect there.</summary>
/// <remarks><code>
///  TERM, INT    before <see cref="EndInOrder"/>: the process ends at once; after it: <see cref="Received"/> ends, further ones change nothing.
///               Either way <see cref="Leave"/> has the process end by that signal, which is what its parent sees (143, 130)
///  QUIT         ends at once with exit code 2. On Windows this is Ctrl+Break, which counts as INT, as in Go
///  HUP          ends at once, unless it came ignored (nohup)
///  USR1, USR2,  nothing: their default action is to kill
///  ALRM …
/// </code>
/// A shell starts background jobs with SIGINT ignored and .NET leaves it so; here it counts again.</remarks>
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
    /// <param name="tell">Called for the first of them: its name (<c>terminated</c>), and whether the process ends as soon as this returns.</param>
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

        _registrations = [.. new[] { PosixSignal.SIGTERM, PosixSignal.SIGINT, PosixSignal.SIGQUIT }.Select(signal => PosixSignalRegistration.Create(signal, Handle))];
    }

    /// <summary>Completes when a signal has asked the process to stop in order.</summary>
    public Task Received => _received.Task;

    /// <summary>Makes signals wait for an orderly stop from now on; before, they end the process at once.</summary>
    public void EndInOrder() => _inOrder = true;

    /// <summary>Ends the process after everything is closed: by the signal that asked for it, if there was one and nothing failed.</summary>
    /// <returns><paramref name="exitCode"/>, if it returns.</returns>
    public int Leave(int exitCode)
    {
        if (exitCode == 0 && _received.Task.IsCompletedSuccessfully && !_isWindows)
        {
            Libc.EndBy(NumberOf(_received.Task.Result));
        }

        return exitCode;
    }

    /// <inheritdoc/>
    public void Dispose() => Array.ForEach(_registrations, static registration => registration.Dispose());

    /// <summary>Handles one signal.</summary>
    internal void Handle(PosixSignalContext signal)
    {
        signal.Cancel = true;                                  // the process ends by itself
        if (signal.Signal == PosixSignal.SIGQUIT && !_isWindows)
        {
            _tell("quit", true);
            Libc.EndWith(QuitExitCode);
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
            Environment.Exit(Leave(0));                        // on Windows alone is there something left to do
        }
    }

    private static int NumberOf(PosixSignal signal) => signal == PosixSignal.SIGTERM ? Libc.Terminate : Libc.Interrupt;
}
