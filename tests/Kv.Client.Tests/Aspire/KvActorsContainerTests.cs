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
    public async Task A_published_server_is_a_container_with_a_password_a_volume_and_no_local_paths(string? dataDirectory)
    {
        var resources = await PublishAsync(builder => builder.AddKvActors("kv", dataDirectory: dataDirectory));

        var expected = JsonNode.Parse($$"""
            {
              "type": "container.v0",
              "connectionString": "{kv.bindings.client.scheme}://root:{kv-password-uri-encoded.value}@{kv.bindings.client.host}:{kv.bindings.client.port}",
              "image": "kvactors:{{Version}}",
              "entrypoint": "/usr/local/bin/kvactors",
              "volumes": [{ "name": "kv-data", "target": "/data", "readOnly": false }],
              "env": {
                "ETCD_ADVERTISE_CLIENT_URLS": "{kv.bindings.client.scheme}://{kv.bindings.client.host}:{kv.bindings.client.port}",
                "ETCD_ROOT_PASSWORD": "{kv-password.value}"
              },
              "bindings": { "client": { "scheme": "http", "protocol": "tcp", "transport": "http2", "targetPort": 2379 } }
            }
            """)!;
        Assert.Equal(expected.ToJsonString(), resources["kv"]!.ToJsonString());
        var password = resources["kv-password"]!["inputs"]!["value"]!;
        Assert.True((bool)password["secret"]!);
        Assert.NotNull(password["default"]!["generate"]);
    }

    [Theory]
    [InlineData("ETCD_ROOT_PASSWORD", "mine")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE", "/run/secrets/mine")]
    [InlineData("ALLOW_NONE_AUTHENTICATION", "yes")]
    public async Task No_password_is_generated_if_the_application_decides_on_it(string variable, string value)
    {
        var resources = await PublishAsync(builder => builder.AddKvActors("kv").WithEnvironment(variable, value));

        Assert.Equal(value, (string?)resources["kv"]!["env"]![variable]);
        Assert.Equal("{kv.bindings.client.url}", (string?)resources["kv"]!["connectionString"]);
        Assert.DoesNotContain("kv-password", resources.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_variable_that_requires_a_password_keeps_the_generated_one()
    {
        var resources = await PublishAsync(static builder => builder.AddKvActors("kv").WithEnvironment("ALLOW_NONE_AUTHENTICATION", "no"));

        Assert.Equal("{kv-password.value}", (string?)resources["kv"]!["env"]!["ETCD_ROOT_PASSWORD"]);
    }

    [Theory]
    [InlineData("emptyDir", null)]
    [InlineData("hostPath", null)]
    [InlineData("emptyDir", "backups")]
    public async Task Kubernetes_without_a_persistent_volume_for_the_data_is_refused(string storage, string? boundVolume)
    {
        var refused = await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishAsync(builder => AddToKubernetes(builder, storage, boundVolume)));

        Assert.Contains("AddPersistentVolume(\"kv-data\")", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Kubernetes_inside_a_cloud_s_environment_is_refused_too()
    {
        var refused = await Assert.ThrowsAsync<DistributedApplicationException>(() => PublishAsync(static builder =>
        {
            builder.AddResource(new CloudEnvironment());
            builder.AddKvActors("kv");
        }));

        Assert.Contains("emptyDir", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pvc", null)]
    [InlineData("emptyDir", "kv-data")]
    public async Task Kubernetes_with_a_persistent_volume_is_accepted(string storage, string? boundVolume)
    {
        var resources = await PublishAsync(builder => AddToKubernetes(builder, storage, boundVolume));

        Assert.Equal("kv-data", (string?)resources["kv"]!["volumes"]![0]!["name"]);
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

    private static void AddToKubernetes(IDistributedApplicationBuilder builder, string storage, string? boundVolume)
    {
        var kv = builder.AddKvActors("kv");
        builder.AddResource(new KubernetesEnvironment(storage));
        if (boundVolume is not null)
        {
            kv.WithAnnotation(new KubernetesPersistentVolumeBindingAnnotation(new ContainerResource(boundVolume)));
        }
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

    // These three have the members of their counterparts in Aspire.Hosting.Kubernetes and Aspire.Hosting.Azure.Kubernetes.
    private sealed class KubernetesEnvironment(string storage) : Resource("k8s"), IComputeEnvironmentResource
    {
        public string DefaultStorageType => storage;
    }

    private sealed class CloudEnvironment() : Resource("aks"), IComputeEnvironmentResource
    {
        internal KubernetesEnvironment KubernetesEnvironment { get; } = new("emptyDir");
    }

    private sealed record KubernetesPersistentVolumeBindingAnnotation(IResource Volume) : IResourceAnnotation;
}
