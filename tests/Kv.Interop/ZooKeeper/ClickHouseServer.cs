using System.Collections.Concurrent;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Interop.ZooKeeper;

/// <summary>Runs a server of Debian's ClickHouse on free loopback ports.</summary>
internal sealed class ClickHouseServer : IAsyncDisposable
{
    public const string Program = "/usr/sbin/clickhouse-server";

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-interop-clickhouse-").FullName;
    private readonly ConcurrentQueue<string> _log = new();
    private readonly HttpClient _http;
    private readonly BackgroundProcess _process;

    /// <summary>Starts a server, which does not answer at once.</summary>
    /// <param name="replica">The value of the macro <c>{replica}</c>.</param>
    /// <param name="ports">The ports of ZooKeeper's servers.</param>
    public ClickHouseServer(string replica, IEnumerable<int> ports, TimeSpan sessionTimeout)
    {
        Replica = replica;
        var port = FreePorts.Next(3);
        var settings = Path.Combine(_folder, "config.xml");
        File.WriteAllText(settings, $"""
            <yandex>
              <logger><level>warning</level><console>1</console></logger>
              <listen_host>127.0.0.1</listen_host>
              <http_port>{port}</http_port>
              <interserver_http_host>127.0.0.1</interserver_http_host>
              <interserver_http_port>{port + 1}</interserver_http_port>
              <tcp_port>{port + 2}</tcp_port>
              <path>{_folder}/</path>
              <timezone>UTC</timezone>
              <mark_cache_size>10000000</mark_cache_size>
              <macros><replica>{replica}</replica></macros>
              <zookeeper>
                {string.Concat(ports.Select(static one => $"<node><host>127.0.0.1</host><port>{one}</port></node>"))}
                <session_timeout_ms>{sessionTimeout.TotalMilliseconds}</session_timeout_ms>
                <operation_timeout_ms>{sessionTimeout.TotalMilliseconds / 2}</operation_timeout_ms>
              </zookeeper>
              <profiles><default/></profiles>
              <quotas><default/></quotas>
              <users><default><password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota></default></users>
            </yandex>
            """);
        _http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        _process = BackgroundProcess.Start(Program, [$"--config-file={settings}"], _log.Enqueue, _folder);
    }

    public string Replica { get; }

    /// <summary>The warnings and errors so far, without stack traces.</summary>
    public string Log => string.Join('\n', _log.Where(static line => line.Length > 0 && !line.Contains(" [0x", StringComparison.Ordinal)));

    /// <summary>Repeats a statement until it succeeds with the expected result. ClickHouse refuses writes while it has no session.</summary>
    public Task RepeatAsync(string statement, string expected = "")
    {
        var last = "";
        return Eventually.HoldsAsync(async () => (last = await RunAsync(statement)) == expected, () => $"{statement}\ngives {last}, not {expected}\n{Log}");
    }

    /// <summary>Runs a statement and returns its output or its error text.</summary>
    public async Task<string> RunAsync(string statement)
    {
        try
        {
            using var answer = await _http.PostAsync("/", new StringContent(statement));
            return (await answer.Content.ReadAsStringAsync()).TrimEnd();
        }
        catch (HttpRequestException error) when (_process.IsRunning)
        {
            return error.Message;
        }
        catch (HttpRequestException error)
        {
            throw new InvalidOperationException($"ClickHouse has ended:\n{Log}", error);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _process.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
