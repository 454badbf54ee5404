using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Xunit;

namespace Kv.Client.Tests.Aspire;

/// <summary>Tests the manifest that Aspire writes for a published application.</summary>
public sealed class KvActorsContainerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-manifest-").FullName;

    private static string Version => typeof(KvClient).Assembly.GetName().Version!.ToString(3);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(null)]
    [InlineData("local-data")]
    public async Task A_published_server_is_a_container_with_a_volume_and_no_local_paths(string? dataDirectory)
    {
        var resources = await PublishAsync(builder => builder.AddKvActors("kv", dataDirectory: dataDirectory));

        var expected = JsonNode.Parse($$"""
            {
              "type": "container.v0",
              "connectionString": "{kv.bindings.client.url}",
              "image": "kvactors:{{Version}}",
              "entrypoint": "/usr/local/bin/kvactors",
              "volumes": [{ "name": "kv-data", "target": "/data", "readOnly": false }],
              "env": { "ETCD_ADVERTISE_CLIENT_URLS": "{kv.bindings.client.scheme}://{kv.bindings.client.host}:{kv.bindings.client.port}" },
              "bindings": { "client": { "scheme": "http", "protocol": "tcp", "transport": "http2", "targetPort": 2379 } }
            }
            """)!;
        Assert.Equal(expected.ToJsonString(), resources["kv"]!.ToJsonString());
    }

    [Fact]
    public async Task References_and_settings_of_the_server_apply_to_its_container()
    {
        var resources = await PublishAsync(static builder =>
        {
            var kv = builder.AddKvActors("store", port: 12379).WithArgs("--log-level=debug").WithEnvironment("ETCD_NAME", "one");
            builder.AddContainer("shop", "shop").WithReference(kv).WaitFor(kv);
            builder.CreateResourceBuilder<ContainerResource>("store").WithImageRegistry("registry.example");
        });

        var store = resources["store"]!;
        Assert.Equal("{store.connectionString}", (string?)resources["shop"]!["env"]!["ConnectionStrings__store"]);
        Assert.Equal($"registry.example/kvactors:{Version}", (string?)store["image"]);
        Assert.Equal("""["--log-level=debug"]""", store["args"]!.ToJsonString());
        Assert.Equal("one", (string?)store["env"]!["ETCD_NAME"]);
        Assert.Equal(12379, (int?)store["bindings"]!["client"]!["port"]);
    }

    [Fact]
    public async Task The_applications_own_volume_replaces_the_default_one()
    {
        var resources = await PublishAsync(static builder =>
        {
            builder.AddKvActors("kv");
            builder.CreateResourceBuilder<ContainerResource>("kv").WithVolume("mine", "/data").WithVolume("backups", "/backups");
        });

        Assert.Equal(["mine", "backups"], resources["kv"]!["volumes"]!.AsArray().Select(static volume => (string?)volume!["name"]));
    }

    private async Task<JsonNode> PublishAsync(Action<IDistributedApplicationBuilder> configure)
    {
        var manifest = Path.Combine(_folder, "manifest.json");
        var builder = DistributedApplication.CreateBuilder(
            new DistributedApplicationOptions { Args = ["--publisher", "manifest", "--output-path", manifest], DisableDashboard = true });
        configure(builder);
        await using var application = builder.Build();
        await application.RunAsync(TestContext.Current.CancellationToken);
        return JsonNode.Parse(await File.ReadAllTextAsync(manifest))!["resources"]!;
    }
}
