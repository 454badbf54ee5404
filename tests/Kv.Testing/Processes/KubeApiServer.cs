using System.Diagnostics.CodeAnalysis;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;

namespace Kv.Testing.Processes;

/// <summary>A Kubernetes API server on a free loopback port, backed by an etcd-compatible store, with an optional controller manager.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KubeApiServer : IAsyncDisposable
{
    private const string Token = "administrator";
    private readonly Certificates _certificates = new();
    private readonly string[] _store;
    private readonly string _key;
    private readonly List<string> _log = [];
    private BackgroundProcess? _server;
    private BackgroundProcess? _controllers;

    private KubeApiServer(string[] store)
    {
        _store = store;
        var (cert, key) = _certificates.Make("apiserver", "127.0.0.1");
        _key = key;
        Url = new Uri($"https://127.0.0.1:{FreePorts.Next()}");
        File.WriteAllText(In("tokens.csv"), $"{Token},administrator,1,system:masters\n");
        File.WriteAllText(In("kubeconfig"), $$"""
            apiVersion: v1
            kind: Config
            clusters: [{ name: here, cluster: { server: "{{Url}}", certificate-authority: "{{_certificates.AuthorityFile}}" } }]
            users: [{ name: administrator, user: { token: "{{Token}}" } }]
            contexts: [{ name: here, context: { cluster: here, user: administrator } }]
            current-context: here
            """);
        Flags =
        [
            "--bind-address=127.0.0.1", $"--secure-port={Url.Port}", "--advertise-address=192.0.2.1",
            $"--tls-cert-file={cert}", $"--tls-private-key-file={key}",
            $"--token-auth-file={In("tokens.csv")}", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16",
            "--service-account-issuer=https://kubernetes.default.svc", $"--service-account-key-file={cert}", $"--service-account-signing-key-file={key}",
        ];
        Client = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = _certificates.ForClient(own: null),
        })
        {
            BaseAddress = Url,
            DefaultRequestHeaders = { Authorization = new AuthenticationHeaderValue("Bearer", Token) },
        };
    }

    /// <summary>Address and port that the API server listens on.</summary>
    public Uri Url { get; }

    /// <summary>The CA of the server's certificate, PEM.</summary>
    public string Authority => File.ReadAllText(_certificates.AuthorityFile);

    /// <summary>Path of a kubeconfig file with administrator rights.</summary>
    public string KubeConfig => In("kubeconfig");

    /// <summary>A client with all rights.</summary>
    public HttpClient Client { get; }

    /// <summary>The lines that it has logged since its first start.</summary>
    public IReadOnlyList<string> Log
    {
        get
        {
            lock (_log)
            {
                return [.. _log];
            }
        }
    }

    private string[] Flags { get; }

    /// <summary>Starts an API server and waits until it is ready.</summary>
    /// <param name="store">The flags that select the store: <c>--etcd-servers</c> and the certificate flags.</param>
    public static async Task<KubeApiServer> StartAsync(params string[] store)
    {
        var server = new KubeApiServer(store);
        await server.LaunchAsync();
        return server;
    }

    /// <summary>Kills the API server and starts it again. After SIGTERM it would wait a minute for open watches.</summary>
    /// <param name="flags">Flags to add to the previous flags.</param>
    public async Task RestartAsync(params string[] flags)
    {
        await _server!.DisposeAsync();
        await LaunchAsync(flags);
    }

    /// <summary>Starts the controller manager, which creates the pods of deployments and empties deleted namespaces.</summary>
    public void StartControllers() => _controllers = BackgroundProcess.Start(
        "kube-controller-manager",
        [
            $"--kubeconfig={KubeConfig}", "--secure-port=0", $"--service-account-private-key-file={_key}", $"--root-ca-file={_certificates.AuthorityFile}",
            "--leader-elect-lease-duration=2m", "--leader-elect-renew-deadline=90s",       // it ends when it cannot renew its lease, as during restarts
        ],
        static _ => { });

    /// <summary>Sends a request and returns the status code and JSON of the response.</summary>
    /// <param name="method">GET, POST and so on.</param>
    /// <param name="path">The path with its query string.</param>
    /// <param name="body">An object, or null.</param>
    /// <param name="type">The body's media type.</param>
    public async Task<(int Status, JsonNode Answer)> SendAsync(
        HttpMethod method, [StringSyntax(StringSyntaxAttribute.Uri)] string path, JsonNode? body = null, string type = "application/json")
    {
        using var request = new HttpRequestMessage(method, path);
        if (body is not null)
        {
            request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, new MediaTypeHeaderValue(type));
        }

        using var answer = await Client.SendAsync(request);
        return ((int)answer.StatusCode, JsonNode.Parse(await answer.Content.ReadAsStringAsync())!);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var process in (BackgroundProcess?[])[_controllers, _server])
        {
            if (process is not null)
            {
                await process.DisposeAsync();
            }
        }

        Client.Dispose();
        _certificates.Dispose();
    }

    private string In(string name) => Path.Combine(_certificates.Folder, name);

    private async Task LaunchAsync(params string[] flags)
    {
        _server = BackgroundProcess.Start("kube-apiserver", [.. Flags, .. _store, .. flags], line =>
        {
            lock (_log)
            {
                _log.Add(line);
            }
        });
        await Eventually.AnswersAsync(IsReadyAsync, LogTail);
    }

    private string LogTail() => string.Join('\n', Log.TakeLast(50));

    private async Task<bool> IsReadyAsync()
    {
        _server!.ThrowIfExited("the API server", LogTail);
        using var answer = await Client.GetAsync(new Uri("/readyz", UriKind.Relative));
        return answer.IsSuccessStatusCode;
    }
}
