namespace Kv.Testing.Processes;

/// <summary>The gateway as a real process on free loopback ports, with a temporary data directory.</summary>
public sealed class KvServer : IAsyncDisposable
{
    /// <summary>Exit code of a process that was terminated by SIGTERM, in the shell's convention: 128 plus the signal number.</summary>
    public const int EndedByTerm = 143;

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-interop-").FullName;
    private readonly string[] _launcher;
    private string[] _flags;
    private readonly List<string> _log = [];
    private readonly List<(string Text, TaskCompletionSource Found)> _awaited = [];
    private BackgroundProcess? _started;

    private KvServer(string[] launcher, string[] flags)
    {
        (_launcher, _flags) = (launcher, flags);
        Port = FreePorts.Next();
        PeerPort = FreePorts.Next();
    }

    /// <summary>The server's <c>--name</c>.</summary>
    public string Name { get; private init; } = "default";

    /// <summary>The build that later starts run; null for <see cref="Assembly"/>.</summary>
    public string? Build { get; set; }

    private BackgroundProcess Running => _started ?? throw new InvalidOperationException($"{Name} was not started.");

    /// <summary>Port for clients on 127.0.0.1.</summary>
    public int Port { get; }

    /// <summary>Port for peers.</summary>
    public int PeerPort { get; }

    /// <summary>URL for peers.</summary>
    public string PeerUrl => $"http://127.0.0.1:{PeerPort}";

    /// <summary>URL for clients: https when the flags name a certificate.</summary>
    public string Url => $"{(_flags.Any(static flag => flag.StartsWith("--cert-file=", StringComparison.Ordinal)) ? "https" : "http")}://{Endpoint}";

    /// <summary><c>127.0.0.1:port</c>.</summary>
    public string Endpoint => $"127.0.0.1:{Port}";

    /// <summary>Path of the data directory.</summary>
    public string DataDir => Path.Combine(_folder, "data");

    /// <summary>A folder that is removed with the server.</summary>
    public string Scratch => _folder;

    /// <summary>The log output so far.</summary>
    public string Log
    {
        get
        {
            lock (_log)
            {
                return string.Join('\n', _log);
            }
        }
    }

    /// <summary>Waits until the log contains a text.</summary>
    /// <exception cref="TimeoutException">The text did not appear within a minute. The message includes the log.</exception>
    public async Task LogHasAsync(string text)
    {
        var found = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_log)
        {
            if (_log.Exists(line => line.Contains(text, StringComparison.Ordinal)))
            {
                return;
            }

            _awaited.Add((text, found));
        }

        if (await Task.WhenAny(found.Task, Task.Delay(TimeSpan.FromMinutes(1))) != found.Task)
        {
            throw new TimeoutException($"the log does not have \"{text}\":\n{Log}");
        }
    }

    /// <summary>Whether a process has been started.</summary>
    public bool IsStarted => _started is not null;

    /// <summary>The process id.</summary>
    public int Id => Running.Id;

    /// <summary>Starts a server and waits until it logs that it is ready, which requires the log level info.</summary>
    public static Task<KvServer> StartAsync(params string[] flags) => StartUnderAsync([], flags);

    /// <summary>Starts a server through a launcher that replaces itself with the server, such as <c>nsenter</c>.</summary>
    public static async Task<KvServer> StartUnderAsync(string[] launcher, params string[] flags)
    {
        var server = new KvServer(launcher, flags);
        await server.LaunchAsync();
        return server;
    }

    /// <summary>Starts the members of a new cluster, named a, b, c and so on, and waits until all are ready.</summary>
    public static async Task<IReadOnlyList<KvServer>> StartClusterAsync(int members, params string[] flags)
    {
        var servers = Enumerable.Range(0, members).Select(i => new KvServer([], []) { Name = ((char)('a' + i)).ToString() }).ToList();
        var cluster = string.Join(',', servers.Select(static server => $"{server.Name}={server.PeerUrl}"));
        servers.ForEach(server => server.UseFlags([$"--initial-cluster={cluster}", .. flags]));
        await Task.WhenAll(servers.Select(static server => server.LaunchAsync()));
        return servers;
    }

    /// <summary>Creates a server without starting it, for instance to join a cluster: its URLs are known before it runs.</summary>
    public static KvServer Prepare(string name, params string[] flags) => new([], flags) { Name = name };

    /// <summary>Like <see cref="Prepare"/>, for a server that starts through a launcher.</summary>
    public static KvServer PrepareUnder(string[] launcher, string name) => new(launcher, []) { Name = name };

    /// <summary>Sets the flags for later starts, in addition to the name, the data directory and the URLs.</summary>
    public void UseFlags(params string[] flags) => _flags = flags;

    /// <summary>
    /// Path of the program under test: the Kv.Gateway.dll or native program in <c>KV_SERVER</c>, or else the gateway built in the same configuration
    /// as the tests.
    /// </summary>
    public static string Assembly()
    {
        if (Environment.GetEnvironmentVariable("KV_SERVER") is { Length: > 0 } given)
        {
            return File.Exists(given) ? Path.GetFullPath(given) : throw new InvalidOperationException($"KV_SERVER names {given}, which does not exist");
        }

        var here = new DirectoryInfo(AppContext.BaseDirectory);          // …/tests/Kv.Interop/bin/CONFIGURATION/net10.0/
        return Path.Combine(Repository(), "Kv.Gateway", "bin", here.Parent!.Name, here.Name, "Kv.Gateway.dll");
    }

    /// <summary>The command that runs <see cref="Assembly"/>, with its path as the first argument.</summary>
    public static string Host => HostOf(Assembly());

    /// <summary>Returns the command that runs a build: <c>dotnet</c> for Kv.Gateway.dll, and <c>env</c> for a native program.</summary>
    public static string HostOf(string build) => Path.GetExtension(build) == ".dll" ? "dotnet" : "env";

    /// <summary>Path of the repository that these tests are in.</summary>
    public static string Repository()
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "KvActors.sln")))
        {
            root = root.Parent ?? throw new InvalidOperationException("KvActors.sln is not above the tests.");
        }

        return root.FullName;
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public Task KillAsync() => Running.KillAsync();

    /// <summary>Sends SIGTERM and returns the exit code, which is <see cref="EndedByTerm"/> after a clean shutdown.</summary>
    public async Task<int> TerminateAsync()
    {
        await SignalAsync("TERM");
        return await EndAsync();
    }

    /// <summary>Sends a signal by its short name.</summary>
    public async Task SignalAsync(string name) => (await Command.RunAsync("bash", ["-c", $"kill -{name} {Running.Id}"])).Succeeded();

    /// <summary>Waits until the process exits, and returns its exit code.</summary>
    public Task<int> EndAsync() => Running.Ended.WaitAsync(TimeSpan.FromSeconds(30));

    /// <summary>Starts it again on the same data and ports.</summary>
    public async Task LaunchAsync()
    {
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        string[] command = [.. _launcher, HostOf(Build ?? Assembly())];
        var process = _started = BackgroundProcess.Start(
            command[0],
            [
                .. command[1..], Build ?? Assembly(), $"--name={Name}", "--data-dir", DataDir,
                $"--listen-client-urls={Url}", $"--advertise-client-urls={Url}",
                $"--listen-peer-urls={PeerUrl}", $"--initial-advertise-peer-urls={PeerUrl}", .. _flags,
            ],
            line =>
            {
                lock (_log)
                {
                    _log.Add(line);
                    _awaited.FindAll(awaited => line.Contains(awaited.Text, StringComparison.Ordinal)).ForEach(static awaited => awaited.Found.TrySetResult());
                }

                if (line.Contains("ready to serve client requests", StringComparison.Ordinal))
                {
                    ready.TrySetResult();
                }
            });
        if (await Task.WhenAny(ready.Task, process.Ended, Task.Delay(TimeSpan.FromMinutes(1))) != ready.Task)
        {
            var exit = process.IsRunning ? "none yet" : $"{await process.Ended}";
            await process.KillAsync();
            throw new InvalidOperationException($"the server did not get ready (exit code {exit}):\n{Log}");
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_started is not null)                              // none if it was only prepared
        {
            await _started.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }
}
