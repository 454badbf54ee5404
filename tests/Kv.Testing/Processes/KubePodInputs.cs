using System.Text;
using System.Text.Json.Nodes;

namespace Kv.Testing.Processes;

/// <summary>Fetches a pod's environment variables and volumes from the API server, as a kubelet does.</summary>
/// <param name="kube">The control plane.</param>
/// <param name="pod">The pod.</param>
/// <param name="volumes">The folder that contains the volumes of all pods.</param>
internal sealed class KubePodInputs(KubeApiServer kube, KubePod pod, string volumes)
{
    private string Namespace => $"/api/v1/namespaces/{pod.Space}";

    /// <summary>Returns the container's variables. A later source takes precedence.</summary>
    public async Task<Dictionary<string, string>> VariablesAsync()
    {
        var variables = new Dictionary<string, string>();
        foreach (var source in pod.Container["envFrom"]?.AsArray() ?? [])
        {
            var entries = source!["secretRef"] is { } secret ? await SecretAsync(secret) : await ConfigMapAsync(source["configMapRef"]!);
            foreach (var (name, value) in entries)
            {
                variables[name] = value;
            }
        }

        foreach (var variable in pod.Container["env"]?.AsArray() ?? [])
        {
            variables[(string)variable!["name"]!] = (string?)variable["value"] ?? await ValueAsync(variable["valueFrom"]!);
        }

        return variables;
    }

    /// <summary>Fills the folder of a volume, and returns its path.</summary>
    public async Task<string> FolderOfAsync(JsonNode volume)
    {
        // Pods share no secret's folder, because one pod would read the files while they are written again for the next.
        var id = $"{pod.Address}-{volume["name"]}";
        if (volume["persistentVolumeClaim"] is { } claim)
        {
            var (_, found) = await kube.SendAsync(HttpMethod.Get, $"{Namespace}/persistentvolumeclaims/{claim["claimName"]}");
            id = (string)found["metadata"]!["uid"]!;
        }

        var folder = Path.Combine(volumes, pod.Space, id);
        Directory.CreateDirectory(folder);
        foreach (var (name, text) in await FilesAsync(volume))
        {
            await File.WriteAllTextAsync(Path.Combine(folder, name), text);
        }

        return folder;
    }

    private async Task<string> ValueAsync(JsonNode source)
    {
        if (source["secretKeyRef"] is { } secret)
        {
            var entries = await SecretAsync(secret);
            return entries[(string)secret["key"]!];
        }

        return (string)source["fieldRef"]!["fieldPath"]! switch
        {
            "metadata.name" => pod.Name,
            "metadata.namespace" => pod.Space,
            var other => throw new NotSupportedException($"the field {other}"),
        };
    }

    private async Task<Dictionary<string, string>> FilesAsync(JsonNode volume)
    {
        if (volume["projected"] is not null)
        {
            return await ServiceAccountAsync();
        }

        if (volume["configMap"] is { } map)
        {
            return await ConfigMapAsync(map);
        }

        if (volume["secret"] is not { } secret)
        {
            return [];
        }

        var entries = await SecretAsync(secret);
        return secret["items"]?.AsArray().ToDictionary(static item => (string)item!["path"]!, item => entries[(string)item!["key"]!]) ?? entries;
    }

    /// <summary>Returns the files that a pod needs to call the API server.</summary>
    private async Task<Dictionary<string, string>> ServiceAccountAsync()
    {
        var (_, issued) = await kube.SendAsync(
            HttpMethod.Post, $"{Namespace}/serviceaccounts/{pod.Spec["serviceAccountName"]}/token",
            JsonNode.Parse("""{ "apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": { "expirationSeconds": 3600 } }"""));
        return new() { ["token"] = (string)issued["status"]!["token"]!, ["ca.crt"] = kube.Authority, ["namespace"] = pod.Space };
    }

    private Task<Dictionary<string, string>> ConfigMapAsync(JsonNode reference) => EntriesAsync("configmaps", reference, static text => text);

    private Task<Dictionary<string, string>> SecretAsync(JsonNode reference) =>
        EntriesAsync("secrets", reference, static text => Encoding.UTF8.GetString(Convert.FromBase64String(text)));

    /// <exception cref="KeyNotFoundException">The object is required, and does not exist yet.</exception>
    private async Task<Dictionary<string, string>> EntriesAsync(string kind, JsonNode reference, Func<string, string> decode)
    {
        var name = reference["name"] ?? reference["secretName"];
        var (status, found) = await kube.SendAsync(HttpMethod.Get, $"{Namespace}/{kind}/{name}");
        if (status == 200)
        {
            return found["data"]!.AsObject().ToDictionary(static entry => entry.Key, entry => decode((string)entry.Value!));
        }

        return (bool?)reference["optional"] == true ? [] : throw new KeyNotFoundException($"{kind}/{name} is missing");
    }
}
