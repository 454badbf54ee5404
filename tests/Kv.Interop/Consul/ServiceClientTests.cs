using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Consul;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Steeltoe.Common.Discovery;
using Steeltoe.Discovery.Consul;
using Xunit;

namespace Kv.Interop.Consul;

/// <summary>Runs unmodified Consul clients that register and discover services against the real process.</summary>
[SystemTier(Suite.Programs)]
public sealed class ServiceClientTests(ServiceClientTests.Host host) : IClassFixture<ServiceClientTests.Host>
{
    private readonly HttpClient _http = host.Http;
    private readonly int _consul = host.ConsulPort, _dns = host.DnsPort;
    private readonly KvServer _server = host.Server;

    /// <summary>A member that all tests share.</summary>
    public sealed class Host : IAsyncLifetime
    {
        public int ConsulPort { get; } = FreePorts.Next();

        public int DnsPort { get; } = FreePorts.Next();

        public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(20) };

        public KvServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() =>
            Server = await KvServer.StartAsync(
                "--enable-consul", $"--listen-consul-urls=http://127.0.0.1:{ConsulPort}", $"--listen-consul-dns=127.0.0.1:{DnsPort}");

        public async ValueTask DisposeAsync()
        {
            Http.Dispose();
            await Server.DisposeAsync();
        }
    }

    /// <summary>The package Consul, which Ocelot and others use.</summary>
    [Fact(Timeout = 60_000)]
    public async Task The_dotnet_client_registers_reports_and_waits()
    {
        using var client = new ConsulClient(settings => settings.Address = new Uri($"http://127.0.0.1:{_consul}"));
        await client.Agent.ServiceRegister(new AgentServiceRegistration
        {
            ID = "shop-1",
            Name = "shop",
            Address = "10.0.0.5",
            Port = 8080,
            Tags = ["v1"],
            Meta = new Dictionary<string, string> { ["rack"] = "7" },
            Check = new AgentServiceCheck { TTL = TimeSpan.FromSeconds(30), DeregisterCriticalServiceAfter = TimeSpan.FromMinutes(5) },
        });
        var none = await client.Health.Service("shop", "", passingOnly: true);
        Assert.Empty(none.Response);
        var waiting = client.Health.Service(
            "shop", "", passingOnly: true, new QueryOptions { WaitIndex = none.LastIndex, WaitTime = TimeSpan.FromSeconds(30) });
        await client.Agent.PassTTL("service:shop-1", "fine");
        var found = Assert.Single((await waiting).Response);
        Assert.Equal(("10.0.0.5", 8080, "7"), (found.Service.Address, found.Service.Port, found.Service.Meta["rack"]));
        Assert.Equal("shop-1", Assert.Single((await client.Catalog.Service("shop", "v1")).Response).ServiceID);
        Assert.Contains("shop", (await client.Catalog.Services()).Response.Keys);
        Assert.Equal(HealthStatus.Passing, (await client.Agent.Checks()).Response["service:shop-1"].Status);
        await client.Agent.EnableServiceMaintenance("shop-1", "disk");
        Assert.Empty((await client.Health.Service("shop", "", passingOnly: true)).Response);
        await client.Agent.ServiceDeregister("shop-1");
        Assert.DoesNotContain("shop-1", (await client.Agent.Services()).Response.Keys);
    }

    [Fact(Timeout = 60_000)]
    public async Task Steeltoe_registers_an_application_and_finds_it()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Consul:Host"] = "127.0.0.1",
            ["Consul:Port"] = $"{_consul}",
            ["Consul:Discovery:ServiceName"] = "billing",
            ["Consul:Discovery:HostName"] = "10.0.0.6",
            ["Consul:Discovery:Port"] = "8443",
            ["Consul:Discovery:Scheme"] = "https",
            ["Consul:Discovery:InstanceId"] = "billing-1",
        });
        builder.Services.AddConsulDiscoveryClient();
        using var application = builder.Build();
        await application.StartAsync();
        var discovery = application.Services.GetServices<IDiscoveryClient>().Single();
        var found = await Eventually.ReturnsAsync(() => discovery.GetInstancesAsync("billing", default), static instances => instances.Count > 0);
        Assert.Equal("https://10.0.0.6:8443/", $"{Assert.Single(found).Uri}");
        await application.StopAsync();
        Assert.Equal("[]", await _http.GetStringAsync(Url("health/service/billing")));
    }

    [InteropFact("python:consul")]
    public async Task Pythons_consul_registers_and_finds_a_service()
    {
        var printed = (await Command.RunAsync(Prerequisites.Python, ["-c", """
            import sys, consul
            c = consul.Consul(host='127.0.0.1', port=int(sys.argv[1]))
            c.agent.service.register('mail', service_id='mail-1', address='10.0.0.7', port=25, tags=['eu'], check=consul.Check.ttl('30s'))
            c.agent.check.ttl_pass('service:mail-1')
            index, found = c.health.service('mail', passing=True, tag='eu')
            print(found[0]['Service']['Address'], found[0]['Service']['Port'], 'mail-1' in c.agent.services(), 'mail' in c.catalog.services()[1])
            c.agent.service.deregister('mail-1')
            print(c.catalog.service('mail')[1])
            """, $"{_consul}"])).Succeeded();
        Assert.Equal("10.0.0.7 25 True True\n[]\n", printed);
    }

    [InteropFact("dig")]
    public async Task Dig_finds_services_and_nodes()
    {
        await RegisterAsync("""{"Name": "cache", "Address": "10.0.0.8", "Port": 6379, "Tags": ["main"]}""");
        Assert.Equal("10.0.0.8\n", await DigAsync("main.cache.service.consul"));
        Assert.Equal("1 1 6379 0a000008.addr.dc1.consul.\n", await DigAsync("_cache._tcp.service.consul", "SRV"));
        Assert.Equal("127.0.0.1\n", await DigAsync("default.node.consul", "+tcp"));
        Assert.Contains(
            "status: REFUSED", (await Command.RunAsync("dig", ["@127.0.0.1", "-p", $"{_dns}", "example.com"])).Succeeded(), StringComparison.Ordinal);

        async Task<string> DigAsync(params string[] query) => (await Command.RunAsync("dig", ["@127.0.0.1", "-p", $"{_dns}", "+short", .. query])).Succeeded();
    }

    /// <summary>Debian's Prometheus is built without Consul support, so the test uses conda-forge's build, which is installed under this name.</summary>
    [InteropFact("prometheus-with-consul")]
    public async Task Prometheus_scrapes_registered_services()
    {
        await RegisterAsync($$"""{"Name": "kv", "Address": "127.0.0.1", "Port": {{_server.Port}}, "Tags": ["scraped"]}""");
        var (port, config) = (FreePorts.Next(), Path.Combine(_server.Scratch, "prometheus.yml"));
        await File.WriteAllTextAsync(config, $"""
            scrape_configs:
              - job_name: consul
                scrape_interval: 1s
                consul_sd_configs:
                  - server: 127.0.0.1:{_consul}
                    tags: [scraped]
                    refresh_interval: 1s
                relabel_configs:
                  - source_labels: [__meta_consul_service]
                    target_label: service
            """);
        var log = new ConcurrentQueue<string>();
        await using var prometheus = BackgroundProcess.Start(
            "prometheus-with-consul",
            [$"--config.file={config}", $"--web.listen-address=127.0.0.1:{port}", $"--storage.tsdb.path={Path.Combine(_server.Scratch, "prometheus")}"],
            log.Enqueue);
        await UntilAsync(
            log, async () => JsonNode.Parse(await _http.GetStringAsync($"http://127.0.0.1:{port}/api/v1/targets"))!["data"]!["activeTargets"]!.AsArray()
                .Any(static target => (string)target!["health"]! == "up" && (string)target["labels"]!["service"]! == "kv"));
    }

    [InteropFact("traefik")]
    public async Task Traefik_routes_to_registered_services()
    {
        await RegisterAsync($$$"""
            {"Name": "web", "Address": "127.0.0.1", "Port": {{{_server.Port}}},
             "Tags": ["traefik.enable=true", "traefik.http.routers.web.rule=Path(`/version`)"],
             "Check": {"HTTP": "http://127.0.0.1:{{{_server.Port}}}/health", "Interval": "1s"}}
            """);
        var (port, config) = (FreePorts.Next(), Path.Combine(_server.Scratch, "traefik.yml"));
        await File.WriteAllTextAsync(config, $$$"""
            global: {checkNewVersion: false, sendAnonymousUsage: false}
            entryPoints: {web: {address: "127.0.0.1:{{{port}}}"}}
            providers:
              consulCatalog:
                exposedByDefault: false
                refreshInterval: 1s
                endpoint: {address: "127.0.0.1:{{{_consul}}}", scheme: http}
            """);
        var log = new ConcurrentQueue<string>();
        await using var traefik = BackgroundProcess.Start("traefik", [$"--configFile={config}"], log.Enqueue);
        await UntilAsync(log, async () => (await _http.GetStringAsync($"http://127.0.0.1:{port}/version")).Contains("etcdserver", StringComparison.Ordinal));
    }

    private Uri Url(string path) => new($"http://127.0.0.1:{_consul}/v1/{path}");

    private async Task RegisterAsync(string service)
    {
        using var response = await _http.PutAsync(Url("agent/service/register"), new StringContent(service));
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Waits until a newly started program gives the expected answer.</summary>
    private static Task UntilAsync(ConcurrentQueue<string> log, Func<Task<bool>> isSo) => Eventually.AnswersAsync(isSo, () => string.Join('\n', log));
}
