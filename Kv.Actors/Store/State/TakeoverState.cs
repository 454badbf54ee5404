using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Actors.State;

/// <summary>The stages of taking over from a running etcd.</summary>
public enum TakeoverPhase
{
    /// <summary>The cluster has its own data, and no takeover is in progress.</summary>
    None,

    /// <summary>The other cluster's data is being copied. The partial copy must not be read.</summary>
    Copying,

    /// <summary>The state equals the other cluster's at a recent revision, and follows its changes.</summary>
    Following,

    /// <summary>The takeover is complete, and this cluster runs on its own.</summary>
    Done,
}

/// <summary>The stage that taking over from another etcd cluster has reached, on which the members agree. Immutable.</summary>
/// <remarks><code>
///   None ──Begin──► Copying ──Copied──► Following ──End──► Done
///                      ▲  ▲                 │
///                      │  └─ a change that  │ the other side has compacted what comes next,
///                      │     does not fit   │ or holds something else
///                      └──────Begin─────────┘
/// </code></remarks>
/// <param name="Phase">The stage.</param>
/// <param name="Source">Id of the other cluster.</param>
/// <param name="Copy">The number of the copy that the state comes from. Each copy has a different number.</param>
/// <param name="IsSwitching">Whether an administrator has requested the switch and is waiting for the result.</param>
/// <param name="Failure">Why the last switch was abandoned; null if it was not.</param>
public sealed record TakeoverState(TakeoverPhase Phase, ulong Source, ulong Copy, bool IsSwitching, string? Failure)
{
    /// <summary>The state of a cluster without a takeover.</summary>
    public static TakeoverState None { get; } = new(TakeoverPhase.None, 0, 0, IsSwitching: false, null);

    /// <summary>Whether another cluster is still the writer.</summary>
    public bool IsActive => Phase is TakeoverPhase.Copying or TakeoverPhase.Following;

    /// <summary>Reads what <see cref="ToJson"/> wrote; empty is <see cref="None"/>.</summary>
    /// <exception cref="JsonException">The JSON is not a valid state.</exception>
    public static TakeoverState FromJson(string json) =>
        json.Length == 0
            ? None
            : JsonSerializer.Deserialize(json, TakeoverJson.Default.TakeoverState) ?? throw new JsonException("null is not a valid takeover state");

    /// <summary>Writes the state for a checkpoint; empty for <see cref="None"/>.</summary>
    public string ToJson() => Phase == TakeoverPhase.None ? "" : JsonSerializer.Serialize(this, TakeoverJson.Default.TakeoverState);
}

/// <summary>Reads and writes the state by generated code.</summary>
[JsonSerializable(typeof(TakeoverState))]
internal sealed partial class TakeoverJson : JsonSerializerContext;
