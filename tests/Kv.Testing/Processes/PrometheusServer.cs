using System.Collections.Concurrent;
using System.Text.Json.Nodes;

namespace Kv.Testing.Processes;

/// <summary>A Prometheus server that scrapes metrics every second and records which alerts have fired.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PrometheusServer : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-prometheus-").FullName;
    private readonly HttpClient _http = new();
    private readonly BackgroundProcess _process;
    private readonly ConcurrentQueue<string> _log = [];
    private readonly HashSet<string> _fired = [];

    private PrometheusServer(string rules, IEnumerable<string> targets)
    {
        var endpoint = $"127.0.0.1:{FreePorts.Next()}";
        _http.BaseAddress = new Uri($"http://{endpoint}");
        File.WriteAllText(Path.Combine(_folder, "rules.yaml"), rules);
        File.WriteAllText(Path.Combine(_folder, "prometheus.yaml"), $$"""
            global: { scrape_interval: 1s, evaluation_interval: 1s }
            rule_files: [rules.yaml]
            scrape_configs:
              - job_name: members
                static_configs: [{ targets: [{{string.Join(", ", targets.Select(static target => $"\"{target}\""))}}] }]
            """);
        _process = BackgroundProcess.Start(
            "prometheus", [$"--config.file={_folder}/prometheus.yaml", $"--storage.tsdb.path={_folder}/data", $"--web.listen-address={endpoint}"],
            _log.Enqueue);
    }

    /// <summary>Starts Prometheus and waits until it responds.</summary>
    /// <param name="rules">The alerting rules, as YAML.</param>
    /// <param name="targets">The scrape targets, as HOST:PORT.</param>
    public static async Task<PrometheusServer> StartAsync(string rules, IEnumerable<string> targets)
    {
        var server = new PrometheusServer(rules, targets);
        await server.UntilAsync("it answers", static async server =>
        {
            using var answer = await server._http.GetAsync(new Uri("/-/ready", UriKind.Relative));
            return answer.IsSuccessStatusCode;
        });
        return server;
    }

    /// <summary>Waits until a query finds series.</summary>
    public Task FindsAsync(string query) =>
        UntilAsync(
            $"a series for {query}",
            async server => (await server.AskAsync($"/api/v1/query?query={Uri.EscapeDataString(query)}"))["result"]!.AsArray().Count > 0);

    /// <summary>Waits until each of these alerts has fired, now or before.</summary>
    public Task FiredAsync(params IEnumerable<string> alerts)
    {
        var wanted = alerts.ToList();
        return UntilAsync($"the alerts {string.Join(", ", wanted)}", async server =>
        {
            foreach (var alert in (await server.AskAsync("/api/v1/alerts"))["alerts"]!.AsArray())
            {
                if ((string)alert!["state"]! == "firing")
                {
                    server._fired.Add((string)alert["labels"]!["alertname"]!);
                }
            }

            return wanted.TrueForAll(server._fired.Contains);
        });
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task<JsonNode> AskAsync(string path)
    {
        var answer = JsonNode.Parse(await _http.GetStringAsync(new Uri(path, UriKind.Relative)))!;
        return answer["data"]!;
    }

    private Task UntilAsync(string wanted, Func<PrometheusServer, Task<bool>> isSo) => Eventually.AnswersAsync(
        () =>
        {
            _process.ThrowIfExited("Prometheus", LogTail);
            return isSo(this);
        },
        () => $"fired were {string.Join(", ", _fired)}\n{LogTail()}",
        wanted);

    private string LogTail() => string.Join('\n', _log.TakeLast(20));
}
