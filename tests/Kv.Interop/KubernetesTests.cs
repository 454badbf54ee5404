using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop;

/// <summary>
/// A Kubernetes control plane keeps its objects in this service, over TLS with client certificates and with the flags that kubeadm gives etcd.
/// </summary>
[Heavy]
[SystemTier(Suite.Kubernetes)]
public sealed partial class KubernetesTests : IDisposable
{
    private const string Work = "/api/v1/namespaces/work", Maps = $"{Work}/configmaps", Many = $"{Maps}?labelSelector=many",
        Deployments = "/apis/apps/v1/namespaces/work/deployments";
    private const string MergePatch = "application/merge-patch+json", ApplyPatch = "application/apply-patch+yaml";
    private const int ManyMaps = 600, AtOnce = 16;
    private readonly Certificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl")]
    public async Task A_control_plane_works_and_survives_the_death_of_its_store_and_its_own_restart()
    {
        await using var store = await KvServer.StartAsync(
        [
            .. StoreFlags(), "--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s", "--snapshot-count=10000",
            $"--listen-metrics-urls=http://127.0.0.1:{FreePorts.Next()}",
        ]);
        await using var kube = await KubeApiServer.StartAsync(ClientFlags(store));
        kube.StartControllers();
        await CreateAsync(kube, "/api/v1/namespaces", "work");
        using var pods = await KubeWatch.OpenAsync(kube, $"{Work}/pods");
        await CreateAsync(kube, Deployments, "web", JsonNode.Parse("""
            { "replicas": 3, "selector": { "matchLabels": { "app": "web" } },
              "template": { "metadata": { "labels": { "app": "web" } }, "spec": { "containers": [{ "name": "web", "image": "web" }] } } }
            """));
        var made = await pods.AddedAsync(3);

        await CreateMapsAsync(kube, 0, ManyMaps);
        var next = await ReadInPagesAsync(kube);
        await ApplyAsTwoManagersAsync(kube);
        await AssertHealthyAsync(kube);
        Assert.DoesNotContain(kube.Log, static line => Complaint.IsMatch(line) && !CausedByEtcdToo.IsMatch(line));

        await store.KillAsync();
        await store.LaunchAsync();
        await UntilAsync(200, () => kube.SendAsync(HttpMethod.Patch, $"{Deployments}/web", JsonNode.Parse("""{ "spec": { "replicas": 5 } }"""), MergePatch));
        Assert.Empty(made.Intersect(await pods.AddedAsync(2)));         // the watch continues without duplicates

        var deployment = (await kube.SendAsync(HttpMethod.Get, $"{Deployments}/web")).Answer;
        var beforeDeletion = (string)(await kube.SendAsync(HttpMethod.Get, Many)).Answer["metadata"]!["resourceVersion"]!;
        Assert.Equal(200, (await kube.SendAsync(HttpMethod.Delete, Many)).Status);
        Assert.Empty(await ListAsync(kube, Many));
        Assert.Equal(200, (await kube.SendAsync(HttpMethod.Delete, Work)).Status);
        await UntilAsync(404, () => kube.SendAsync(HttpMethod.Get, Work));
        Assert.Empty(await ListAsync(kube, $"{Work}/pods"));
        await AssertHealthyAsync(kube);

        var seen = await UndoNamespaceAsync(store, kube, beforeDeletion);
        Assert.Contains($"phase=Active uid={deployment["metadata"]!["uid"]} maps={ManyMaps}", seen, StringComparison.Ordinal);
        await CreateAsync(kube, Maps, "after-undo");

        await kube.RestartAsync("--etcd-compaction-interval=1s");
        Assert.Equal(ManyMaps, (await ListAsync(kube, Many)).Count);
        Assert.Equal("Expired", (string?)(await UntilAsync(410, () => kube.SendAsync(HttpMethod.Get, next)))["reason"]);
        await AssertHealthyAsync(kube);
    }

    [InteropFact("kube-apiserver")]
    public async Task An_api_server_keeps_writing_and_watching_while_each_of_three_members_is_killed_in_turn()
    {
        await using var members = await ProcessCluster.StartAsync(3, StoreFlags());
        await using var kube = await KubeApiServer.StartAsync(ClientFlags([.. members]));
        await CreateAsync(kube, "/api/v1/namespaces", "work");
        using var watch = await KubeWatch.OpenAsync(kube, Maps);
        for (var i = 0; i < members.Count; i++)
        {
            var creating = CreateMapsAsync(kube, i * ManyMaps / members.Count, ManyMaps / members.Count);
            await members[i].KillAsync();
            await creating;
            await members[i].LaunchAsync();
        }

        var all = Enumerable.Range(0, ManyMaps).Select(MapName).ToList();
        Assert.Equal(all, await ListAsync(kube, Many));
        Assert.Equal(all, (await watch.AddedAsync(ManyMaps)).Order(StringComparer.Ordinal));
        await AssertHealthyAsync(kube);
    }

    [InteropFact("kube-apiserver", "etcd")]
    public async Task An_api_server_keeps_writing_and_watching_when_its_etcd_is_taken_over()
    {
        await using var etcd = await EtcdServer.StartAsync();
        await using var kube = await KubeApiServer.StartAsync($"--etcd-servers=http://{etcd.Endpoint}");
        await CreateAsync(kube, "/api/v1/namespaces", "work");
        using var watch = await KubeWatch.OpenAsync(kube, Maps);
        await CreateMapsAsync(kube, 0, ManyMaps / 2);

        await using var store = await KvServer.StartAsync($"--take-over-from=http://{etcd.Endpoint}");
        var creating = CreateMapsAsync(kube, ManyMaps / 2, ManyMaps / 2);
        using var http = new HttpClient();
        await UntilAsync(200, async () =>                      // it is refused while the data are still being copied
        {
            using var switched = await http.PostAsync(new Uri($"{store.Url}/v3/takeover/switch"), new StringContent("{}"));
            return ((int)switched.StatusCode, JsonNode.Parse(await switched.Content.ReadAsStringAsync())!);
        });

        // The service also takes over the address, so the API server's flags stay the same.
        await etcd.KillAsync();
        await store.KillAsync();
        store.UseFlags($"--listen-client-urls={store.Url},http://{etcd.Endpoint}");
        await store.LaunchAsync();
        await creating;

        var all = Enumerable.Range(0, ManyMaps).Select(MapName).ToList();
        Assert.Equal(all, await ListAsync(kube, Many));
        Assert.Equal(all, (await watch.AddedAsync(ManyMaps)).Order(StringComparer.Ordinal));
        Assert.Equal("ok", await kube.Client.GetStringAsync(new Uri("/readyz", UriKind.Relative)));
    }

    [InteropFact("kube-apiserver", "etcdctl")]
    public async Task A_running_api_server_reloads_its_cache_and_continues_after_a_restore()
    {
        await using var store = await KvServer.StartAsync();
        await using var kube = await KubeApiServer.StartAsync($"--etcd-servers={store.Url}");
        await CreateAsync(kube, "/api/v1/namespaces", "work");
        await CreateMapsAsync(kube, first: 0, count: 2);
        await store.SaveAndRestartAsync();
        await CreateMapsAsync(kube, first: 2, count: 2);
        await UntilCachedAsync(maps: 4);

        await store.RestoreAsync();
        await UntilCachedAsync(maps: 2);
        using var watch = await KubeWatch.OpenAsync(kube, Maps);
        await CreateMapsAsync(kube, first: 4, count: 1);
        Assert.Equal([MapName(4)], await watch.AddedAsync(1));
        Assert.Equal([MapName(0), MapName(1), MapName(4)], await ListAsync(kube, Many));

        Task UntilCachedAsync(int maps) => Eventually.ReturnsAsync(
            () => kube.SendAsync(HttpMethod.Get, $"{Many}&resourceVersion=0"), list => list.Status == 200 && NamesOf(list.Answer).Count == maps);
    }

    /// <summary>Reads all maps in pages of one revision, while another is created.</summary>
    /// <returns>The path of the second page.</returns>
    private static async Task<string> ReadInPagesAsync(KubeApiServer kube)
    {
        var (names, revisions, paths) = (new List<string>(), new HashSet<string>(), new List<string> { $"{Many}&limit=200" });
        while (true)
        {
            var (status, page) = await kube.SendAsync(HttpMethod.Get, paths[^1]);
            Assert.Equal(200, status);
            names.AddRange(NamesOf(page));
            revisions.Add((string)page["metadata"]!["resourceVersion"]!);
            if ((string?)page["metadata"]!["continue"] is not { Length: > 0 } next)
            {
                break;
            }

            await CreateAsync(kube, Maps, $"m-later-{paths.Count}");
            paths.Add($"{Many}&limit=200&continue={Uri.EscapeDataString(next)}");
        }

        Assert.Equal(Enumerable.Range(0, ManyMaps).Select(MapName), names);
        Assert.Single(revisions);
        return paths[1];
    }

    /// <summary>Server-side apply: a change to another manager's field is refused unless it is forced.</summary>
    private static async Task ApplyAsTwoManagersAsync(KubeApiServer kube)
    {
        var path = $"{Maps}/applied?fieldManager=";
        JsonNode Map(string text) =>
            JsonNode.Parse($$"""{ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "applied" }, "data": { "text": "{{text}}" } }""")!;
        Assert.Equal(201, (await kube.SendAsync(HttpMethod.Patch, path + "first", Map("1"), ApplyPatch)).Status);
        Assert.Equal(409, (await kube.SendAsync(HttpMethod.Patch, path + "second", Map("2"), ApplyPatch)).Status);
        Assert.Equal(200, (await kube.SendAsync(HttpMethod.Patch, path + "second&force=true", Map("2"), ApplyPatch)).Status);
        Assert.Equal("2", (string?)(await kube.SendAsync(HttpMethod.Get, $"{Maps}/applied")).Answer["data"]!["text"]);
    }

    /// <summary>
    /// Checks that the API server reports its store as ready, knows its size, and serves lists from its cache, which requires a store version that
    /// supports watch progress requests.
    /// </summary>
    private static async Task AssertHealthyAsync(KubeApiServer kube)
    {
        foreach (var path in (string[])["/readyz", "/livez", "/livez/etcd", "/readyz/etcd-readiness"])
        {
            Assert.Equal("ok", await kube.Client.GetStringAsync(new Uri(path, UriKind.Relative)));
        }

        var metrics = await kube.Client.GetStringAsync(new Uri("/metrics", UriKind.Relative));
        Assert.Matches("""(?m)^apiserver_storage_size_bytes\{[^}]*\} [1-9]""", metrics);
        Assert.Matches("""(?m)^apiserver_watch_cache_consistent_read_total\{fallback="false",group="",resource="configmaps",success="true"\} [1-9]""", metrics);
    }

    /// <summary>Creates config maps concurrently. A request that is in flight when a member dies may fail with an unknown outcome, and is retried.</summary>
    private static async Task CreateMapsAsync(KubeApiServer kube, int first, int count) => await Parallel.ForEachAsync(
        Enumerable.Range(first, count),
        new ParallelOptions { MaxDegreeOfParallelism = AtOnce },
        async (i, cancellation) =>
        {
            var map = new JsonObject
            {
                ["metadata"] = new JsonObject { ["name"] = MapName(i), ["labels"] = new JsonObject { ["many"] = "" } },
                ["data"] = new JsonObject { ["text"] = TestValues.CreateText(MapName(i), 1000) },
            };
            int status;
            while ((status = (await kube.SendAsync(HttpMethod.Post, Maps, map)).Status) is not (201 or 409))
            {
                Assert.InRange(status, 500, 504);
            }
        });

    private static async Task CreateAsync(KubeApiServer kube, string path, string name, JsonNode? spec = null)
    {
        var (status, answer) = await kube.SendAsync(
            HttpMethod.Post, path, new JsonObject { ["metadata"] = new JsonObject { ["name"] = name }, ["spec"] = spec });
        Assert.True(status == 201, $"{status} {answer}");
    }

    private static async Task<IReadOnlyList<string>> ListAsync(KubeApiServer kube, string path)
    {
        var (status, answer) = await kube.SendAsync(HttpMethod.Get, path);
        Assert.True(status == 200, $"{status} {answer}");
        return NamesOf(answer);
    }

    private static IReadOnlyList<string> NamesOf(JsonNode list) => [.. list["items"]!.AsArray().Select(static item => CheckedNameOf(item!))];

    /// <summary>Returns an object's name, and checks its text if <see cref="CreateMapsAsync"/> has created it.</summary>
    private static string CheckedNameOf(JsonNode item)
    {
        var name = (string)item["metadata"]!["name"]!;
        if (item["metadata"]!["labels"]?["many"] is not null)
        {
            TestValues.CheckText(name, (string)item["data"]!["text"]!);
        }

        return name;
    }

    private static string MapName(int i) => $"m{i:0000}";

    /// <summary>Repeats a request until it returns the given status code, to wait for controllers and compactions.</summary>
    private static async Task<JsonNode> UntilAsync(int wanted, Func<Task<(int Status, JsonNode Answer)>> send)
    {
        var response = await Eventually.ReturnsAsync(send, response => response.Status == wanted);
        return response.Answer;
    }

    /// <summary>Runs the manual's script for a deleted namespace, and returns its output followed by what kubectl sees.</summary>
    private async Task<string> UndoNamespaceAsync(KvServer store, KubeApiServer kube, string revision)
    {
        var (cert, key) = _certificates.Make("operator");
        return await Manual.RunAsync(
            $$"""
            export KUBECONFIG={{kube.KubeConfig}} KUBECACHEDIR=$PWD/cache NAMESPACE=work TO={{revision}} ETCDCTL_ENDPOINTS={{store.Url}}
            export ETCDCTL_CACERT={{_certificates.AuthorityFile}} ETCDCTL_CERT={{cert}} ETCDCTL_KEY={{key}}
            kvactors() { {{KvServer.Host}} {{KvServer.Assembly()}} "$@" --yes || [ $? = 3 ]; }
            {{Manual.Commands("operating/undo.md", "A deleted Kubernetes namespace").Single()}}
            echo phase=$(kubectl get namespace work -o 'jsonpath={.status.phase}') uid=$(kubectl -n work get deployment web -o 'jsonpath={.metadata.uid}') \
              maps=$(kubectl -n work get configmaps -l many -o name | wc -l)
            """,
            store.Scratch);
    }

    private string[] StoreFlags()
    {
        var (cert, key) = _certificates.Make("etcd", "127.0.0.1", "localhost");
        return [$"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={_certificates.AuthorityFile}", "--client-cert-auth=true"];
    }

    private string[] ClientFlags(params KvServer[] store)
    {
        var (cert, key) = _certificates.Make("kube-apiserver-etcd-client");
        return
        [
            $"--etcd-servers={string.Join(',', store.Select(static member => member.Url))}",
            $"--etcd-cafile={_certificates.AuthorityFile}", $"--etcd-certfile={cert}", $"--etcd-keyfile={key}",
        ];
    }

    /// <summary>Warnings and errors of the API server's log.</summary>
    [GeneratedRegex(@"^[WE]\d{4} ")]
    private static partial Regex Complaint { get; }

    /// <summary>
    /// Messages that it also logs with an empty etcd 3.5.30: about versions it does not serve, connections it closed, and objects it is about to
    /// create. At its start it may also fail to "record" an event, which happens in its own memory (Kubernetes issue 133306).
    /// </summary>
    [GeneratedRegex(
        """Skipping API|operation was canceled|handshake failed: context canceled|use of closed network connection"""
        + """|Unable to record event"""
        + """|Resetting endpoints for master service|namespaces \\"(kube-system|default)\\" not found""")]
    private static partial Regex CausedByEtcdToo { get; }

    /// <summary>An open watch.</summary>
    private sealed class KubeWatch : IDisposable
    {
        private readonly StreamReader _events;

        private KubeWatch(StreamReader events) => _events = events;

        /// <summary>Starts watching the objects at a path.</summary>
        public static async Task<KubeWatch> OpenAsync(KubeApiServer kube, string path)
        {
            var version = (string?)(await kube.SendAsync(HttpMethod.Get, path)).Answer["metadata"]!["resourceVersion"];
            return new KubeWatch(new StreamReader(await kube.Client.GetStreamAsync(new Uri($"{path}?watch=1&resourceVersion={version}", UriKind.Relative))));
        }

        /// <summary>Waits for a number of new objects and returns their names.</summary>
        public async Task<IReadOnlyList<string>> AddedAsync(int count)
        {
            var names = new List<string>();
            while (names.Count < count)
            {
                var told = JsonNode.Parse(
                    await _events.ReadLineAsync() ?? throw new InvalidOperationException($"the watch has ended after {string.Join(", ", names)}"))!;
                if ((string?)told["type"] == "ADDED")
                {
                    names.Add(CheckedNameOf(told["object"]!));
                }
            }

            return names;
        }

        public void Dispose() => _events.Dispose();
    }
}
