using Kv.Testing.Processes;

namespace Kv.Chaos.Servers;

/// <summary>One member: a process that is started, killed, paused and started again on the same data and ports.</summary>
/// <param name="name">Its name, as in the cluster.</param>
/// <param name="command">The program and its first arguments.</param>
/// <param name="flags">All its flags.</param>
internal sealed class MemberProcess(string name, string[] command, string[] flags) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private string[] _command = command;
    private readonly SemaphoreSlim _one = new(1, 1);
    private readonly List<string> _unexpected = [];
    private StreamWriter? _log;
    private Task _ending = Task.CompletedTask;
    private BackgroundProcess? _process;
    private bool _endIsExpected;
    private int _incarnation;
    private bool _paused;

    /// <summary>Name of the member.</summary>
    public string Name { get; } = name;

    /// <summary>URL for clients.</summary>
    public required string ClientUrl { get; init; }

    /// <summary>Port for peers, behind the proxy.</summary>
    public required int PeerPort { get; init; }

    /// <summary>Number of starts.</summary>
    public int Incarnation => Volatile.Read(ref _incarnation);

    /// <summary>Id of the process; 0 when it is down.</summary>
    public int ProcessId
    {
        get
        {
            return Volatile.Read(ref _process) is { IsRunning: true } running ? running.Id : 0;
        }
    }

    /// <summary>Whether it runs and is not paused.</summary>
    public bool IsUp => ProcessId != 0 && !_paused;

    /// <summary>Data directory.</summary>
    public required string DataFolder { get; init; }

    /// <summary>Delays its syncs; null leaves them as fast as the disk is.</summary>
    public SlowSyncs? Syncs { get; init; }

    /// <summary>File with the process's output.</summary>
    public required string LogFile { get; init; }

    /// <summary>The unexpected exits, with their exit codes.</summary>
    public IReadOnlyList<string> UnexpectedEnds
    {
        get
        {
            lock (_lock)
            {
                return [.. _unexpected];
            }
        }
    }

    /// <summary>Sets the build for later starts: the last two arguments before the flags.</summary>
    public void UseBuild(string build) => _command = [.. _command[..^2], .. ServerKinds.Of(build)];

    /// <summary>Starts it unless it runs.</summary>
    public Task StartAsync() => OneAtATime(() =>
    {
        if (ProcessId != 0)
        {
            return Task.CompletedTask;
        }

        lock (_lock)
        {
            _log ??= new StreamWriter(LogFile, append: true) { AutoFlush = true };
            string[] arguments = [.. _command[1..], .. flags];
            var process = Syncs?.Start(_command[0], arguments, Keep) ?? BackgroundProcess.Start(_command[0], arguments, Keep);
            _log.WriteLine($"--- start {Incarnation + 1}, process {process.Id}: {string.Join(' ', _command)}");
            (_endIsExpected, _paused) = (false, false);
            Volatile.Write(ref _process, process);
            _incarnation++;
            _ending = EndAsync(process);
        }

        return Task.CompletedTask;
    });

    /// <summary>kill -9.</summary>
    public Task KillAsync() => OneAtATime(async () =>
    {
        if (Expecting() is { } process)
        {
            await process.KillAsync();
        }
    });

    /// <summary>Sends SIGTERM, then kill -9 if needed. Returns false if kill -9 was needed.</summary>
    public Task<bool> StopAsync(TimeSpan patience) => OneAtATime(async () =>
    {
        if (Expecting() is not { } process || !process.Signal(Signals.Terminate))
        {
            return true;
        }

        try
        {
            await process.Ended.WaitAsync(patience);
            return true;
        }
        catch (TimeoutException)
        {
            await process.KillAsync();
            return false;
        }
    });

    /// <summary>Sends SIGSTOP. The process keeps its connections open and does nothing.</summary>
    public void Pause()
    {
        if (ProcessId is > 0 and var id)
        {
            _paused = Signals.Send(id, Signals.Stop);
        }
    }

    /// <summary>SIGCONT.</summary>
    public void Resume()
    {
        if (ProcessId is > 0 and var id)
        {
            Signals.Send(id, Signals.Continue);
        }

        _paused = false;
    }

    /// <summary>Allows the process to exit by itself from now on, because its disk is full.</summary>
    public void ExpectEnd()
    {
        lock (_lock)
        {
            _endIsExpected = true;
        }
    }

    /// <summary>The last lines of its log.</summary>
    public string LogTail(int lines)
    {
        if (!File.Exists(LogFile))
        {
            return "(no log)";
        }

        using var file = new StreamReader(new FileStream(LogFile, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return string.Join('\n', file.ReadToEnd().Split('\n').TakeLast(lines));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        await _ending;
        lock (_lock)
        {
            _log?.Dispose();
            _log = null;
        }

        Syncs?.Dispose();
        _one.Dispose();
    }

    private BackgroundProcess? Expecting()
    {
        lock (_lock)
        {
            _endIsExpected = true;
        }

        return Volatile.Read(ref _process) is { IsRunning: true } running ? running : null;
    }

    private void Keep(string line)
    {
        lock (_lock)
        {
            _log?.WriteLine(line);
        }
    }

    private async Task EndAsync(BackgroundProcess process)
    {
        var exitCode = await process.Ended;
        lock (_lock)
        {
            if (!_endIsExpected && ReferenceEquals(process, Volatile.Read(ref _process)))
            {
                _unexpected.Add($"{Name} (start {_incarnation}) ended by itself with exit code {exitCode}");
            }
        }
    }

    private async Task OneAtATime(Func<Task> action) => await OneAtATime(async () =>
    {
        await action();
        return true;
    });

    private async Task<T> OneAtATime<T>(Func<Task<T>> action)
    {
        await _one.WaitAsync();
        try
        {
            return await action();
        }
        finally
        {
            _one.Release();
        }
    }
}
