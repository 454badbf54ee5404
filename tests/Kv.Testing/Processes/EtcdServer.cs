namespace Kv.Testing.Processes;

/// <summary>Runs the etcd found on the path on free loopback ports, for comparison.</summary>
public sealed class EtcdServer : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-interop-etcd-").FullName;
    private readonly string[] _arguments;
    private BackgroundProcess _process;

    private EtcdServer(string[] flags)
    {
        var (client, peer) = (FreePorts.Next(), FreePorts.Next());
        Endpoint = $"127.0.0.1:{client}";
        _arguments =
        [
            "--data-dir", Path.Combine(_folder, "data"), $"--listen-client-urls=http://{Endpoint}", $"--advertise-client-urls=http://{Endpoint}",
            $"--listen-peer-urls=http://127.0.0.1:{peer}", $"--initial-advertise-peer-urls=http://127.0.0.1:{peer}",
            $"--initial-cluster=default=http://127.0.0.1:{peer}", "--logger=zap", "--log-level=panic", .. flags,
        ];
        _process = Launch();
    }

    /// <summary><c>127.0.0.1:port</c>.</summary>
    public string Endpoint { get; }

    /// <summary>Starts etcd and waits until it reports that it is healthy.</summary>
    public static async Task<EtcdServer> StartAsync(params string[] flags)
    {
        var server = new EtcdServer(flags);
        await server.HealthyAsync();
        return server;
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public Task KillAsync() => _process.KillAsync();

    /// <summary>Starts it again on the same data and ports, after <see cref="KillAsync"/>.</summary>
    public async Task LaunchAsync()
    {
        await _process.DisposeAsync();
        _process = Launch();
        await HealthyAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private BackgroundProcess Launch() => BackgroundProcess.Start("etcd", _arguments, static _ => { });

    private async Task HealthyAsync()
    {
        using var http = new HttpClient();
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (true)
        {
            try
            {
                using var health = await http.GetAsync(new Uri($"http://{Endpoint}/health"), patience.Token);
                if (health.IsSuccessStatusCode)
                {
                    return;
                }
            }
            catch (HttpRequestException) when (_process.IsRunning)
            {
                await Task.Yield();                              // not listening yet
            }
        }
    }
}
