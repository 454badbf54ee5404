using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Load.Servers;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Load.Workloads;

/// <summary>A real API server of Kubernetes that works on the measured store.</summary>
internal static class KubeApiServerWorkload
{
    private const int Clients = 16, Kept = 100, ListEvery = 50;
    private const string Namespaces = "/api/v1/namespaces", Maps = $"{Namespaces}/load/configmaps", MergePatch = "application/merge-patch+json";

    /// <summary>Starts an API server and has clients create, change, read, list and delete config maps; an operation is one of their requests.</summary>
    public static async Task<Result> RunAsync(Target server, TimeSpan time)
    {
        await using var kube = await KubeApiServer.StartAsync(FlagsFor(server));
        await SendAsync(HttpMethod.Post, Namespaces, Object("load"));
        var meter = new Meter(server);
        var each = await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            var latencies = new Latencies();
            for (var i = 0; meter.Elapsed < time; i++)
            {
                var path = $"{Maps}/m{client}-{i}";
                await TimedAsync(HttpMethod.Post, Maps, Object($"m{client}-{i}"));
                await TimedAsync(HttpMethod.Patch, path, new JsonObject { ["data"] = new JsonObject { ["changed"] = "yes" } });
                await TimedAsync(HttpMethod.Get, path);
                if (i >= Kept)
                {
                    await TimedAsync(HttpMethod.Delete, $"{Maps}/m{client}-{i - Kept}");
                }

                if (i % ListEvery == 0)
                {
                    await TimedAsync(HttpMethod.Get, $"{Maps}?limit=500");
                }
            }

            return latencies;

            async Task TimedAsync(HttpMethod method, string to, JsonNode? body = null)
            {
                var started = Stopwatch.GetTimestamp();
                await SendAsync(method, to, body);
                latencies.Add((long)Stopwatch.GetElapsedTime(started).TotalNanoseconds);
            }
        }));
        var all = new Latencies();
        Array.ForEach(each, all.Add);
        var result = meter.Take(all.Count, all) with { Figures = [new("resident, MiB", server.ResidentBytes() / (1 << 20))] };
        await SendAsync(HttpMethod.Delete, Maps);
        return result;

        async Task SendAsync(HttpMethod method, string path, JsonNode? body = null)
        {
            var (status, answer) = await kube.SendAsync(method, path, body, method == HttpMethod.Patch ? MergePatch : "application/json");
            if (status >= 300 && !(path == Namespaces && status == 409))        // from an earlier run
            {
                throw new InvalidOperationException($"{method} {path} was answered with {status}: {answer}");
            }

            CheckTexts(answer);
        }
    }

    /// <summary>Checks a config map, or a list of them. Other objects have no text.</summary>
    private static void CheckTexts(JsonNode? answer)
    {
        var isList = (string?)answer?["kind"] == "ConfigMapList";
        var isMap = (string?)answer?["kind"] == "ConfigMap";
        IEnumerable<JsonNode?> maps = isList ? answer!["items"]!.AsArray() : [];
        foreach (var map in isMap ? [answer] : maps)
        {
            var name = (string)map!["metadata"]!["name"]!;
            TestValues.CheckText(name, (string?)map["data"]?["text"] ?? "");
        }
    }

    private static JsonObject Object(string name) => new()
    {
        ["metadata"] = new JsonObject { ["name"] = name },
        ["data"] = name == "load" ? null : new JsonObject { ["text"] = TestValues.CreateText(name, 1000) },
    };

    private static string[] FlagsFor(Target server)
    {
        var endpoints = string.Join(',', server.Clients.Select(client => $"{(server.Access.Tls is null ? "http" : "https")}://{client}"));
        return server.Access.Files is { } files
            ? [$"--etcd-servers={endpoints}", $"--etcd-cafile={files.Authority}", $"--etcd-certfile={files.Cert}", $"--etcd-keyfile={files.Key}"]
            : [$"--etcd-servers={endpoints}"];
    }
}
