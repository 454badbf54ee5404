using System.Collections.Concurrent;

namespace Kv.Testing.Processes;

// Starts, signals and stops the process. Overlapping faults may do so from several threads.
public sealed partial class KvServer
{
    private const string ReadyLine = "ready to serve client requests";

    private readonly Lock _lock = new();
    private readonly ConcurrentQueue<Incarnation> _incarnations = [];
    private volatile Incarnation? _current;

    /// <summary>Whether a process has been started.</summary>
    public bool IsStarted => _current is not null;

    /// <summary>The process id.</summary>
    public int Id => Current.Process.Id;

    /// <summary>The number of starts.</summary>
    internal int Starts => _incarnations.Count;

    /// <summary>Whether its process exists, paused or not.</summary>
    internal bool IsRunning => _current is { Process.IsRunning: true };

    /// <summary>Whether it runs and <see cref="Pause"/> has not paused it.</summary>
    internal bool IsUp => _current is { Process.IsRunning: true, IsPaused: false };

    /// <summary>A process that starts while this is set may exit with this text in its last line. That exit is not unexpected.</summary>
    internal string? ExpectedError { get; set; }

    /// <summary>Describes each process that has exited although it was neither stopped nor expected to.</summary>
    internal IEnumerable<string> UnexpectedExits => _incarnations
        .Where(static each => each.Process.Ended.IsCompleted && !each.IsExitExpected)
        .Select(each => $"{Name} (process {each.Process.Id}) ended by itself with exit code {each.Process.Ended.Result}");

    private Incarnation Current => _current ?? throw new InvalidOperationException($"{Name} was not started.");

    /// <summary>Starts it again on the same data and ports, and waits until it is ready.</summary>
    public async Task LaunchAsync()
    {
        var earlierLines = _log.Count;
        var process = Spawn();
        var ready = IsEtcd ? EtcdIsHealthyAsync(process) : _log.WhenHas(ReadyLine, earlierLines);
        await Task.WhenAny(ready, process.Ended, Task.Delay(Eventually.Limit));
        if (!ready.IsCompletedSuccessfully)
        {
            var exit = process.IsRunning ? "none yet" : $"{await process.Ended}";
            await process.KillAsync();
            throw new InvalidOperationException($"the server did not get ready (exit code {exit}):\n{Log}");
        }
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public Task KillAsync() => Current.ExpectExit().KillAsync();

    /// <summary>Sends SIGTERM and returns the exit code, which is <see cref="EndedByTerm"/> after a clean shutdown.</summary>
    public Task<int> TerminateAsync() =>
        Current.ExpectExit().Signal(Signals.Terminate) ? EndAsync() : throw new InvalidOperationException($"{Name} has already exited:\n{Log}");

    /// <summary>Sends a signal by its short name.</summary>
    public async Task SignalAsync(string name) => (await Command.RunAsync("bash", ["-c", $"kill -{name} {Id}"])).Succeeded();

    /// <summary>Waits until the process exits, and returns its exit code.</summary>
    public Task<int> EndAsync() => Current.Process.Ended.WaitAsync(TimeSpan.FromSeconds(30));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        while (_incarnations.TryDequeue(out var incarnation))
        {
            await incarnation.Process.DisposeAsync();
        }

        Syncs?.Dispose();
        if (Disk is not null)
        {
            await Disk.DisposeAsync();
        }

        Directory.Delete(Scratch, recursive: true);
    }

    /// <summary>Starts it unless it runs, and does not wait until it is ready.</summary>
    internal void EnsureStarted()
    {
        lock (_lock)
        {
            if (!IsRunning)
            {
                Spawn();
            }
        }
    }

    /// <summary>Sends SIGTERM, and SIGKILL if it has not exited within the limit. Returns false if SIGKILL was needed.</summary>
    internal async Task<bool> StopAsync(TimeSpan limit)
    {
        var process = Current.ExpectExit();
        process.Signal(Signals.Terminate);
        var hasExited = await Task.WhenAny(process.Ended, Task.Delay(limit)) == process.Ended;
        await process.KillAsync();
        return hasExited;
    }

    /// <summary>Sends SIGSTOP. The process keeps its connections open and does nothing.</summary>
    internal void Pause() => Current.IsPaused = Current.Process.Signal(Signals.Stop);

    /// <summary>Sends SIGCONT.</summary>
    internal void Resume()
    {
        Current.Process.Signal(Signals.Continue);
        Current.IsPaused = false;
    }

    /// <summary>Keeps the exit of the running process out of <see cref="UnexpectedExits"/>. An exit that has already happened still counts.</summary>
    internal void ExpectExit() => Current.ExpectExit();

    /// <summary>Throws if the process has exited. The message has the end of the log.</summary>
    internal void ThrowIfExited() => Current.Process.ThrowIfExited(Name, () => LogTail(20));

    private BackgroundProcess Spawn()
    {
        var command = CommandLine();
        var expectedError = ExpectedError;
        var lastLine = "";
        var process = Syncs?.Start(command[0], command[1..], Add) ?? BackgroundProcess.Start(command[0], command[1..], Add);
        var incarnation = new Incarnation(process, () => expectedError is not null && lastLine.Contains(expectedError, StringComparison.Ordinal));
        _incarnations.Enqueue(incarnation);
        _current = incarnation;
        return process;

        void Add(string line)
        {
            lastLine = line;
            _log.Add(line);
        }
    }

    /// <summary>etcd 3.4 logs no line when it is ready.</summary>
    private async Task EtcdIsHealthyAsync(BackgroundProcess process)
    {
        using var http = new HttpClient();
        await Eventually.AnswersAsync(async () =>
        {
            process.ThrowIfExited(Name, () => Log);
            using var health = await http.GetAsync(new Uri($"{Url}/health"));
            return health.IsSuccessStatusCode;
        });
    }

    /// <summary>The process of one start.</summary>
    private sealed class Incarnation(BackgroundProcess process, Func<bool> hasExpectedError)
    {
        public BackgroundProcess Process => process;

        public bool IsPaused { get; set; }

        public bool IsExitExpected { get => field || hasExpectedError(); private set; }

        public BackgroundProcess ExpectExit()
        {
            IsExitExpected |= process.IsRunning;
            return process;
        }
    }
}
