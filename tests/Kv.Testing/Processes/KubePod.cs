using System.Text.Json.Nodes;

namespace Kv.Testing.Processes;

/// <summary>A pod that <see cref="KubeNodes"/> runs, and the state of its process.</summary>
internal sealed class KubePod(JsonNode pod, string address)
{
    public string Space { get; } = (string)pod["metadata"]!["namespace"]!;

    public string Name { get; } = (string)pod["metadata"]!["name"]!;

    public string Address => address;

    public JsonNode Spec => pod["spec"]!;

    public JsonNode Container => Spec["containers"]![0]!;

    /// <summary>Whether the pod is a job, which has no probes and is not restarted.</summary>
    public bool RunsOnce => (string?)Spec["restartPolicy"] == "Never";

    public BackgroundProcess? Process { get; set; }

    public string Phase { get; set; } = "Running";

    public bool HasStarted { get; set; }

    public bool IsReady { get; set; }

    public bool IsStopping { get; set; }

    public DateTime KillAt { get; set; }

    public int Failures { get; set; }

    /// <summary>Whether a service selects this pod.</summary>
    public bool BelongsTo(JsonNode service) =>
        (string?)service["metadata"]!["namespace"] == Space
        && service["spec"]!["selector"] is JsonObject selector
        && selector.All(label => (string?)pod["metadata"]!["labels"]?[label.Key] == (string?)label.Value);
}
