namespace Kv.Testing.Processes;

/// <summary>The gateway as a real process on free loopback ports, with a temporary data directory.</summary>
/// <remarks>This file has its addresses, flags and build. KvServer.Process.cs starts, signals and stops it.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class KvServer : IAsyncDisposable
{
    /// <summary>Exit code of a process that was terminated by SIGTERM, in the shell's convention: 128 plus the signal number.</summary>
    public const int EndedByTerm = 143;

    /// <summary>The <see cref="Build"/> that runs the etcd on the path, which takes the same flags.</summary>
    internal const string Etcd = "etcd";

    private readonly ServerLog _log = new();
    private string[] _flags = [];

    /// <summary>Reserves ports and creates a folder, but starts nothing.</summary>
    /// <param name="folder">An empty folder, which is deleted with the server; by default a temporary one.</param>
    internal KvServer(string name, string? folder = null)
    {
        Name = name;
        Scratch = folder ?? Directory.CreateTempSubdirectory("kv-interop-").FullName;
    }

    /// <summary>The server's <c>--name</c>.</summary>
    public string Name { get; }

    /// <summary>The build that later starts run; null for <see cref="Assembly"/>.</summary>
    public string? Build { get; set; }

    /// <summary>Port for clients on 127.0.0.1.</summary>
    public int Port { get; } = FreePorts.Next();

    /// <summary>Port for peers.</summary>
    public int PeerPort { get; } = FreePorts.Next();

    /// <summary>URL on which it listens for peers.</summary>
    public string PeerUrl => $"{PeerScheme}://127.0.0.1:{PeerPort}";

    /// <summary>URL for clients: https when the flags name a certificate.</summary>
    public string Url => $"{(_flags.Any(static flag => flag.StartsWith("--cert-file=", StringComparison.Ordinal)) ? "https" : "http")}://{Endpoint}";

    /// <summary><c>127.0.0.1:port</c>.</summary>
    public string Endpoint => $"127.0.0.1:{Port}";

    /// <summary>Path of the data directory.</summary>
    public string DataDir => Path.Combine(Disk?.FolderFromOutside ?? Scratch, "data");

    /// <summary>A folder that is removed with the server.</summary>
    public string Scratch { get; }

    /// <summary>The log output so far.</summary>
    public string Log => _log.Tail(int.MaxValue);

    /// <summary>The command that runs <see cref="Assembly"/>, with its path as the first argument.</summary>
    public static string Host => HostOf(Assembly());

    /// <summary>A command prefix that replaces itself with the server, such as <c>env</c> with variables.</summary>
    internal string[] Launcher { get; set; } = [];

    /// <summary><c>https</c> if the flags give it a peer certificate.</summary>
    internal string PeerScheme { get; set; } = "http";

    /// <summary>The port of a proxy through which peers call it; null if they call <see cref="PeerPort"/>.</summary>
    internal int? PeerProxyPort { get; set; }

    /// <summary>The URL that peers call.</summary>
    internal string AdvertisedPeerUrl => $"{PeerScheme}://127.0.0.1:{PeerProxyPort ?? PeerPort}";

    /// <summary>The value of <c>--initial-cluster</c>, unless the flags have one.</summary>
    internal string? InitialCluster { get; set; }

    /// <summary>Delays its syncs, and is disposed with it; null leaves them as fast as the disk is.</summary>
    internal SlowSyncs? Syncs { get; set; }

    /// <summary>A disk for its data, which is disposed with it; null for <see cref="Scratch"/>.</summary>
    internal SmallDisk? Disk { get; set; }

    /// <summary>Whether later starts run etcd.</summary>
    internal bool IsEtcd => Build == Etcd;

    /// <summary>Starts a server and waits until it logs that it is ready, which requires the log level info.</summary>
    public static Task<KvServer> StartAsync(params string[] flags) => StartUnderAsync([], flags);

    /// <summary>Starts a server through a launcher that replaces itself with the server, such as <c>nsenter</c>.</summary>
    public static Task<KvServer> StartUnderAsync(string[] launcher, params string[] flags) => PrepareUnder(launcher, "default").StartWithAsync(flags);

    /// <summary>Starts the members of a new cluster, named a, b, c and so on, and waits until all are ready.</summary>
    public static async Task<IReadOnlyList<KvServer>> StartClusterAsync(int members, params string[] flags) => await ProcessCluster.StartAsync(members, flags);

    /// <summary>Creates a server without starting it, for instance to join a cluster: its URLs are known before it runs.</summary>
    public static KvServer Prepare(string name, params string[] flags) => new(name) { _flags = flags };

    /// <summary>Like <see cref="Prepare"/>, for a server that starts through a launcher.</summary>
    public static KvServer PrepareUnder(string[] launcher, string name) => new(name) { Launcher = launcher };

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

        return RuntimeAssembly();
    }

    /// <summary>Path of the Kv.Gateway.dll that was built with the tests, whatever <c>KV_SERVER</c> says.</summary>
    public static string RuntimeAssembly()
    {
        var here = new DirectoryInfo(AppContext.BaseDirectory);          // …/tests/Kv.Interop/bin/CONFIGURATION/net11.0/
        return Path.Combine(Repository(), "Kv.Gateway", "bin", here.Parent!.Name, here.Name, "Kv.Gateway.dll");
    }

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

    /// <summary>Sets the flags for later starts, in addition to the name, the data directory and the URLs.</summary>
    public void UseFlags(params string[] flags) => _flags = flags;

    /// <summary>Waits until the log contains a text.</summary>
    /// <exception cref="TimeoutException">The text did not appear within two minutes. The message includes the log.</exception>
    public async Task LogHasAsync(string text)
    {
        try
        {
            await _log.WhenHas(text).WaitAsync(Eventually.Limit);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"the log does not have \"{text}\":\n{Log}");
        }
    }

    /// <summary>Starts a single member of any build, and waits until it is ready.</summary>
    /// <param name="build">As <see cref="Build"/>.</param>
    internal static Task<KvServer> StartBuildAsync(string? build, params string[] flags)
    {
        var server = PrepareAlone();
        server.Build = build;
        return server.StartWithAsync(flags);
    }

    /// <summary>Prepares the only member of a cluster. It has the <c>--initial-cluster</c> that etcd requires.</summary>
    internal static KvServer PrepareAlone(string? folder = null)
    {
        var server = new KvServer("default", folder);
        server.InitialCluster = $"{server.Name}={server.PeerUrl}";
        return server;
    }

    /// <summary>Returns the last lines of the log.</summary>
    internal string LogTail(int lines) => _log.Tail(lines);

    private async Task<KvServer> StartWithAsync(string[] flags)
    {
        UseFlags(flags);
        try
        {
            await LaunchAsync();
            return this;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the program and all its arguments. Of two equal flags the later counts.</summary>
    private string[] CommandLine()
    {
        var build = Build ?? Assembly();
        string[] program = IsEtcd ? [Etcd, "--logger=zap"] : [HostOf(build), build];
        string[] cluster = InitialCluster is null ? [] : [$"--initial-cluster={InitialCluster}"];
        return
        [
            .. Disk?.Launcher ?? [], .. Launcher, .. program,
            $"--name={Name}", "--data-dir", Path.Combine(Disk?.Folder ?? Scratch, "data"),
            $"--listen-client-urls={Url}", $"--advertise-client-urls={Url}",
            $"--listen-peer-urls={PeerUrl}", $"--initial-advertise-peer-urls={AdvertisedPeerUrl}", .. cluster, .. _flags,
        ];
    }
}
