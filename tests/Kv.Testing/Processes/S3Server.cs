using System.Collections.Concurrent;
using Kv.Testing.Network;

namespace Kv.Testing.Processes;

/// <summary>An S3 server on loopback, with one bucket and one access key: SeaweedFS, behind a proxy that can simulate outages.</summary>
/// <remarks>The start takes up to 17 s, mostly idle, so the tests of a class should share a server, each with its own prefix.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class S3Server : IAsyncDisposable
{
    /// <summary>The need that tests name to <see cref="Prerequisites"/>.</summary>
    public const string Program = "weed";

    /// <summary>The bucket, which exists after the start. The key may not create others.</summary>
    public const string Bucket = "backups";

    /// <summary>The id of the access key.</summary>
    public const string AccessKey = "kvtestaccesskey";

    /// <summary>The secret of the access key.</summary>
    public const string SecretKey = "kvtestsecretkey";

    private static readonly string[] s_services = ["master", "volume", "filer", "s3"];

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-s3-").FullName;
    private readonly int _firstPort = FreePorts.Next(2 * s_services.Length);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ConcurrentQueue<string> _log = [];
    private readonly ConcurrentQueue<IDisposable> _outages = [];
    private readonly TcpProxy _proxy;
    private BackgroundProcess? _process;

    private S3Server()
    {
        _proxy = new TcpProxy(PortOf("s3"));
        WriteIdentity(SecretKey);

        // One volume for a bucket instead of seven, and no maintenance scripts.
        File.WriteAllText(Path.Combine(_folder, "master.toml"), "[master.volume_growth]\ncopy_1 = 1\n[master.maintenance]\nscripts = \"\"\n");
    }

    /// <summary>The endpoint.</summary>
    public string Url => _proxy.Url;

    /// <summary>The environment for a process that uses this server and nothing else.</summary>
    public IReadOnlyDictionary<string, string> Variables =>
        new Dictionary<string, string>(AwsEnvironment.For(Url)) { ["AWS_ACCESS_KEY_ID"] = AccessKey, ["AWS_SECRET_ACCESS_KEY"] = SecretKey };

    /// <summary>A command prefix that sets <see cref="Variables"/>, for <see cref="KvServer.StartUnderAsync"/>.</summary>
    public string[] Launcher => ["env", .. Variables.Select(static variable => $"{variable.Key}={variable.Value}")];

    /// <summary>The bytes that clients have sent, including headers.</summary>
    public long BytesReceived => _proxy.Requests.Bytes;

    /// <summary>The endpoint without the proxy that simulates outages, for measurements.</summary>
    public string DirectUrl => $"http://127.0.0.1:{PortOf("s3")}";

    /// <summary>Starts a server and waits until it accepts objects. Skips or fails the calling test if SeaweedFS is not installed.</summary>
    public static async Task<S3Server> StartAsync()
    {
        Prerequisites.Require(Program);
        AwsEnvironment.IsolateThisProcess();
        var server = new S3Server();
        try
        {
            await server.LaunchAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Accepts connections but stops answering, also in the middle of a request, until <see cref="Resume"/>.</summary>
    public void Hang() => _outages.Enqueue(_proxy.Hold());

    /// <summary>Resets all open and new connections, until <see cref="Resume"/>.</summary>
    public void Refuse()
    {
        _outages.Enqueue(_proxy.Requests.Refuse());
        _proxy.ResetConnections();
    }

    /// <summary>Ends an outage immediately.</summary>
    public void Resume()
    {
        while (_outages.TryDequeue(out var outage))
        {
            outage.Dispose();
        }
    }

    /// <summary>Kills SeaweedFS. Its objects remain for <see cref="LaunchAsync"/>.</summary>
    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _process, null) is { } process)
        {
            await process.DisposeAsync();
            foreach (var service in s_services)
            {
                File.Delete($"/tmp/seaweedfs-{service}-grpc-{PortOf(service) + 1}.sock");      // no flag moves these
            }
        }
    }

    /// <summary>Restarts SeaweedFS with a secret for the access key. Any other than <see cref="SecretKey"/> makes it refuse its clients.</summary>
    public async Task RestartWithSecretAsync(string secret)
    {
        await StopAsync();
        WriteIdentity(secret);
        await LaunchAsync();
    }

    /// <summary>Starts SeaweedFS again, on the same data and ports.</summary>
    public async Task LaunchAsync()
    {
        string[] arguments =
        [
            $"-logdir={_folder}", "server", $"-dir={_folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-filer", "-s3", $"-s3.config={_folder}/s3.json",
            .. s_services.SelectMany(service => new[] { $"-{service}.port={PortOf(service)}", $"-{service}.port.grpc={PortOf(service) + 1}" }),
            $"-filer.localSocket={_folder}/filer.sock", $"-s3.localSocket={_folder}/s3.sock", "-s3.port.iceberg=0", "-s3.iam=false",
            "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=64", "-volume.minFreeSpace=0",
        ];
        _process = BackgroundProcess.Adopt(Command.Start(Program, arguments, AwsEnvironment.For(Url), _folder), _log.Enqueue);

        // A file in the filer's folder of buckets creates the bucket and its volume. Its name is foreign to an object store.
        await UntilAsync("store a file", StoreFileAsync);

        // Once it has a volume, SeaweedFS 4.18 delays writes until 15 s after its start. Tests must not take that for a slow upload.
        await UntilAsync("store a second file", StoreFileAsync);
        await UntilAsync("answer S3 requests", async () =>
        {
            using var response = await _http.GetAsync(new Uri($"http://127.0.0.1:{PortOf("s3")}/status"));
            return response.IsSuccessStatusCode;
        });
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _proxy.DisposeAsync();
        await StopAsync();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void WriteIdentity(string secret) => File.WriteAllText(Path.Combine(_folder, "s3.json"), $$"""
        { "identities": [{
            "name": "test",
            "credentials": [{ "accessKey": "{{AccessKey}}", "secretKey": "{{secret}}" }],
            "actions": ["Read", "Write", "List"] }] }
        """);

    private int PortOf(string service) => _firstPort + (2 * Array.IndexOf(s_services, service));

    private async Task<bool> StoreFileAsync()
    {
        using var content = new ByteArrayContent(new byte[4096]);
        using var response = await _http.PutAsync(new Uri($"http://127.0.0.1:{PortOf("filer")}/buckets/{Bucket}/_ready"), content);
        return response.IsSuccessStatusCode;
    }

    private Task UntilAsync(string wanted, Func<Task<bool>> succeeds) => Eventually.AnswersAsync(
        () =>
        {
            _process!.ThrowIfExited("SeaweedFS", LogTail);
            return succeeds();
        },
        LogTail,
        $"SeaweedFS can {wanted}");

    private string LogTail() => string.Join('\n', _log.TakeLast(20));
}
