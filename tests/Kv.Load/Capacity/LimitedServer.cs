using Kv.Load.Capacity.Loads;
using Kv.Load.Servers;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Load.Capacity;

/// <summary>A new member in a control group of its own.</summary>
internal sealed class LimitedServer : IAsyncDisposable
{
    /// <summary>Above this part of the limit, the kernel evicts pages that the server needs, such as those of etcd's database.</summary>
    private const double FullPart = 0.85;

    private static readonly string[] MachineErrors = ["too many open files", "no space left on device"];
    private static readonly string[] HeapErrors = ["OutOfMemory", "Insufficient memory"];

    /// <summary>A client sees the end of a process before its parent does.</summary>
    private static readonly TimeSpan ExitDelay = TimeSpan.FromMilliseconds(200);

    private readonly int _mebibytes;
    private readonly MemoryLimit _limit;
    private readonly GroupMemory _memory;
    private readonly ServerProcess _process;

    public LimitedServer(ServerKind kind, int mebibytes, string dataRoot)
    {
        var folder = Directory.CreateDirectory(Path.Combine(dataRoot, $"kv-load-{Guid.NewGuid():N}")).FullName;
        _mebibytes = mebibytes;
        _limit = new MemoryLimit(mebibytes);
        _memory = new GroupMemory(_limit.Folder);
        _process = new ServerProcess(kind with { Launcher = _limit.Launcher }, KvServer.PrepareAlone(folder));
    }

    /// <summary>The time limit of a call. It grows with the memory, as the bursts do.</summary>
    private TimeSpan Deadline => TimeSpan.FromSeconds(10 + (_mebibytes / 25));

    public long PeakBytes() => _memory.PeakBytes();

    /// <summary>Creates a client, which connects at its first call.</summary>
    public LoadClient NewClient() => new(_process, Deadline);

    /// <summary>Runs one step of a load. Returns null if it was served.</summary>
    public async Task<Ending?> TryAsync(Func<Task> step)
    {
        try
        {
            await step();
            return null;
        }
        catch (Exception failure) when (Ending.IsExpected(failure))
        {
            return await DiagnoseAsync(failure);
        }
    }

    /// <summary>Waits until a new client gets the answer to a read. Returns null if it does.</summary>
    public async Task<Ending?> TryReadAsync()
    {
        Ending? ending = null;
        await Eventually.HoldsWithinAsync(Deadline * 2, async () =>
        {
            using var client = NewClient();
            ending = await TryAsync(client.PingAsync);
            return ending is null || !_process.Server.IsRunning;
        });
        return ending;
    }

    /// <summary>Closes the loads' connections. Then checks that our member answers, and restarts after SIGKILL with its data.</summary>
    /// <returns>The failed checks; none for etcd, which may die.</returns>
    public async Task<List<string>> CheckSurvivalAsync(params MemoryLoad[] loads)
    {
        Array.ForEach(loads, static load => load.Dispose());
        List<string> faults = [];
        if (_process.IsEtcd)
        {
            return faults;
        }

        if (await TryReadAsync() is { } afterwards)
        {
            return [$"no answer after the load: {afterwards.Text}"];
        }

        await _process.RelaunchAsync(empty: false);
        var restart = await TryReadAsync() ?? await TryAsync(() => CheckStoredAsync(loads));
        if (restart is not null)
        {
            faults.Add($"after a restart: {restart.Text}");
        }

        if (FindInLog(HeapErrors) is { } error)
        {
            faults.Add($"the log has `{error}`");
        }

        return faults;
    }

    public async ValueTask DisposeAsync()
    {
        await _memory.DisposeAsync();
        _process.Dispose();
        _limit.Dispose();
    }

    private async Task CheckStoredAsync(MemoryLoad[] loads)
    {
        using var client = NewClient();
        foreach (var load in loads)
        {
            await load.CheckStoredAsync(client);
        }
    }

    private async Task<Ending> DiagnoseAsync(Exception failure)
    {
        var hasExited = await Eventually.HoldsWithinAsync(ExitDelay, () => Task.FromResult(!_process.Server.IsRunning));
        if (_memory.HasKilled)
        {
            return new Ending(Cause.Memory, "killed for memory");
        }

        if (FindInLog(MachineErrors) is { } error)
        {
            return Ending.ByMachine(error);
        }

        if (hasExited)
        {
            var code = await _process.Server.EndAsync();
            await Console.Error.WriteLineAsync(_process.Tail());
            return new Ending(Cause.Fault, $"exit code {code}");
        }

        return Ending.Of(failure, isMemoryFull: PeakBytes() >> 20 >= _mebibytes * FullPart);
    }

    private string? FindInLog(string[] texts)
    {
        var log = _process.Server.Log;
        return texts.FirstOrDefault(text => log.Contains(text, StringComparison.OrdinalIgnoreCase));
    }
}
