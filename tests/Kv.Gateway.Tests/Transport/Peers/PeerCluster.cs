using Kv.Actors.Bootstrap;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Peers;
using Kv.Persistence.Io;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Runs the members a, b and c in this process, with the product's peer network and without client ports.</summary>
/// <remarks>The processes d, e and f have ports too, but are no initial members.</remarks>
internal sealed class PeerCluster : IAsyncDisposable
{
    private static readonly string[] _names = ["a", "b", "c"];
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-peers-").FullName;
    private readonly Dictionary<string, int> _ports = _names.Concat(["d", "e", "f"]).ToDictionary(static name => name, static _ => FreePorts.Next());
    private readonly Dictionary<string, KvNode> _nodes = [];
    private readonly string _scheme;

    /// <param name="authority">Issues the members' certificates; null for no TLS.</param>
    public PeerCluster(Certificates? authority = null)
    {
        _scheme = authority is null ? "http" : "https";
        TlsFlags = authority is null ? [] : TlsFlagsOf(authority, authority);
    }

    public string[] TlsFlags { get; }

    public KvNode this[string name] => _nodes[name];

    /// <summary>Returns the flags of a member that has a certificate of one authority and trusts another.</summary>
    public static string[] TlsFlagsOf(Certificates issuer, Certificates trusted)
    {
        var (cert, key) = issuer.Make("member", "127.0.0.1");
        return [$"--peer-cert-file={cert}", $"--peer-key-file={key}", $"--peer-trusted-ca-file={trusted.AuthorityFile}", "--peer-client-cert-auth"];
    }

    public int PortOf(string name) => _ports[name];

    public string UrlOf(string name) => $"{_scheme}://127.0.0.1:{_ports[name]}";

    public string PathOf(string name) => Path.Combine(_folder, name);

    /// <summary>Returns a member's flags, without those for TLS.</summary>
    public string[] FlagsOf(string name) =>
    [
        $"--name={name}", $"--data-dir={PathOf(name)}", $"--listen-peer-urls={UrlOf(name)}", $"--initial-advertise-peer-urls={UrlOf(name)}",
        $"--initial-cluster={string.Join(',', _names.Select(each => $"{each}={UrlOf(each)}"))}", "--heartbeat-interval=30", "--election-timeout=300",
    ];

    /// <summary>Starts a member, and does not wait for a leader.</summary>
    public Task<KvNode> StartAsync(string name, params string[] flags) => StartWithPasswordAsync(name, password: null, flags);

    /// <summary>Starts a member that has a root password as its credential. The password does not enable authentication.</summary>
    public async Task<KvNode> StartWithPasswordAsync(string name, string? password, params string[] flags)
    {
        Dictionary<string, string> variables = password is null ? [] : new() { ["ETCD_ROOT_PASSWORD"] = password };
        var resolved = ConfigSources.Resolve([.. FlagsOf(name), .. TlsFlags, .. flags], variables, File.ReadAllText);
        var options = Assert.IsType<ConfigResult.Run>(resolved).Options;
        var handle = new NodeHandle();
        var metrics = new NodeMetrics(new MetricsRegistry());
        var pages = PeerPages.Create(handle, metrics, NullLogger.Instance);
        var logins = new PeerLogins(options, AuthSettings.MinBcryptCost, new FailedLogins(NullLogger.Instance, TimeProvider.System));
        var host = HostServices.Real with
        {
            Disk = new UnsyncedDisk(PhysicalDisk.Instance),
            Network = settings => PeerNetwork.Create(settings, options, pages, logins, metrics, NullLogger.Instance),
        };
        var node = await KvNode.StartAsync([options.HoconOverlay, options.HoconText, "akka { loglevel = OFF, stdout-loglevel = OFF }"], metrics, host);
        handle.Set(node);
        lock (_nodes)
        {
            _nodes.Add(name, node);
        }

        return node;
    }

    /// <summary>Starts members, and waits until they are published.</summary>
    public Task ServeAsync(params string[] names) => Task.WhenAll(names.Select(async name =>
    {
        var node = await StartAsync(name);
        Assert.Equal(KvError.None, await node.PublishAsync().WaitAsync(Eventually.Limit));
    }));

    public async Task StopAsync(params string[] names)
    {
        foreach (var name in names)
        {
            await _nodes[name].DisposeAsync();
            _nodes.Remove(name);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync([.. _nodes.Keys]);
        Directory.Delete(_folder, recursive: true);
    }
}
