using System.Collections.Concurrent;
using System.Diagnostics;

namespace Kv.Testing.Processes;

/// <summary>A child process that runs during a test or a measurement. It is killed when this process exits.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BackgroundProcess : IAsyncDisposable, IDisposable
{
    private static readonly ConcurrentDictionary<int, Process> s_running = new();
    private readonly Process _process;

    /// <summary>Ensures that servers do not outlive a harness that is terminated during a run.</summary>
    static BackgroundProcess() => AppDomain.CurrentDomain.ProcessExit += static (_, _) =>
    {
        foreach (var id in s_running.Keys)
        {
            Signals.Send(id, Signals.Kill);
        }
    };

    private BackgroundProcess(Process process)
    {
        _process = process;
        Id = process.Id;
        Ended = EndAsync();
    }

    /// <summary>The process id, which remains available after the process exits.</summary>
    public int Id { get; }

    /// <summary>Whether the process has not exited. A paused process counts as running.</summary>
    public bool IsRunning => !Ended.IsCompleted && !_process.HasExited;

    /// <summary>Completes with the exit code once the process has exited and all its output is delivered.</summary>
    public Task<int> Ended { get; }

    /// <summary>Starts a process.</summary>
    /// <param name="program">Name or path.</param>
    /// <param name="arguments">The arguments, unquoted.</param>
    /// <param name="output">Receives each line of standard output and standard error, on any thread.</param>
    /// <param name="folder">The working directory; null for the current directory.</param>
    public static BackgroundProcess Start(string program, IEnumerable<string> arguments, Action<string> output, string? folder = null) =>
        Adopt(Command.Start(program, arguments, folder: folder), output);

    /// <summary>Takes over a process from <see cref="Command.Start"/>.</summary>
    internal static BackgroundProcess Adopt(Process process, Action<string> output)
    {
        s_running.TryAdd(process.Id, process);
        void Keep(object sender, DataReceivedEventArgs line)
        {
            if (line.Data is { } text)
            {
                output(text);
            }
        }

        process.OutputDataReceived += Keep;
        process.ErrorDataReceived += Keep;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return new BackgroundProcess(process);
    }

    /// <summary>Sends one of the <see cref="Signals"/>; returns false if the process has exited.</summary>
    public bool Signal(int signal) => IsRunning && Signals.Send(Id, signal);

    /// <summary>Throws if the process has exited, so that a wait for it ends early.</summary>
    /// <exception cref="InvalidOperationException">It has exited. The message has its name and log.</exception>
    internal void ThrowIfExited(string name, Func<string> log)
    {
        if (Ended.IsCompletedSuccessfully)
        {
            throw new InvalidOperationException($"{name} ended with exit code {Ended.Result}:\n{log()}");
        }
    }

    /// <summary>Kills the process and waits for its exit. Does nothing if it has already exited.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await Ended;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }

    /// <summary>Kills the process, for callers that cannot await.</summary>
    public void Dispose()
    {
        _process.Kill();
        Ended.GetAwaiter().GetResult();
        _process.Dispose();
    }

    private async Task<int> EndAsync()
    {
        await _process.WaitForExitAsync();
        s_running.TryRemove(_process.Id, out _);
        return _process.ExitCode;
    }
}
