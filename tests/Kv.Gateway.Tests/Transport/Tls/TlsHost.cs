using Grpc.Net.Client;
using Kv.Actors.Metrics;
using Kv.Gateway.Tests.Config;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Kv.Gateway.Tests.Tls;

/// <summary>A node that serves clients and metrics with TLS on free loopback ports, and a CA that it trusts.</summary>
public sealed class TlsHost : ILoggerProvider, ILogger, IAsyncLifetime
{
    private readonly NodeHost _node = new();
    private readonly List<string> _log = [];
    private GatewayServer _app = null!;

    /// <summary>The authority.</summary>
    public Certificates Known { get; } = new();

    /// <summary>Files that the server reads; tests replace them.</summary>
    public (string Cert, string Key, string Ca, string Crl) Files { get; private set; }

    public int Port { get; } = FreePorts.Next();

    public int MetricsPort { get; } = FreePorts.Next();

    /// <summary>Serves clients with TLS and without.</summary>
    public int OpenPort { get; } = FreePorts.Next();

    public string Endpoint => $"127.0.0.1:{Port}";

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        var (cert, key) = Known.Make("server", "127.0.0.1", "localhost");
        Files = (cert, key, Path.Combine(Known.Folder, "current-ca.pem"), Path.Combine(Known.Folder, "current.crl"));
        File.Copy(Known.AuthorityFile, Files.Ca);
        Known.Revoke(Files.Crl, pem: true);
        var options = Configured.Options(
            $"--listen-client-urls=https://{Endpoint},https://127.0.0.1:{OpenPort},http://127.0.0.1:{OpenPort} "
            + $"--advertise-client-urls=https://{Endpoint} --listen-metrics-urls=https://127.0.0.1:{MetricsPort} "
            + $"--cert-file={cert} --key-file={key} --trusted-ca-file={Files.Ca} --client-cert-auth --client-crl-file={Files.Crl}");
        _app = GatewayHost.Build(options, () => _node.Node, new NodeMetrics(new MetricsRegistry()), this);
        await _app.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        await _app.StopAsync(stop.Token);
        await _app.DisposeAsync();
        await _node.DisposeAsync();
        Known.Dispose();
    }

    /// <summary>A client with a certificate; null is one without.</summary>
    public SocketsHttpHandler Client((string Cert, string Key)? files) => new() { SslOptions = Known.ForClient(files) };

    /// <summary>A gRPC channel with a certificate.</summary>
    public GrpcChannel Connect((string Cert, string Key)? files) =>
        GrpcChannel.ForAddress($"https://{Endpoint}", new GrpcChannelOptions { HttpHandler = Client(files), DisposeHttpClient = true });

    /// <summary>Waits for a line of the log that has the text.</summary>
    public Task<string> LoggedAsync(string text) =>
        Eventually.ReturnsAsync(() => Task.FromResult(Log), log => log.Split('\n').Any(line => line.Contains(text, StringComparison.Ordinal)));

    /// <summary>Number of lines of the log that have the text.</summary>
    public int Count(string text) => Log.Split('\n').Count(line => line.Contains(text, StringComparison.Ordinal));

    private string Log
    {
        get
        {
            lock (_log)
            {
                return string.Join('\n', _log);
            }
        }
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var fields = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
        lock (_log)
        {
            _log.Add($"{formatter(state, exception)} {exception} {string.Join(' ', fields.Select(static field => $"{field.Key}={field.Value}"))}");
        }
    }

    void IDisposable.Dispose()
    {
        // The host that logs here is disposed of first.
    }
}
