using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Actors.State;

/// <summary>Stages of taking over from an etcd that runs.</summary>
public enum TakeoverPhase
{
    /// <summary>The cluster has data of its own, and takes over from nobody.</summary>
    None,

    /// <summary>The other cluster's data are being copied: what is there so far is no state that anyone may read.</summary>
    Copying,

    /// <summary>The state is the other cluster's at one of its latest revisions, and follows it.</summary>
    Following,

    /// <summary>This cluster has taken over: it goes on by itself.</summary>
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
/// <param name="Copy">Number of the copy that the state stems from. Each has another.</param>
/// <param name="IsSwitching">An administrator has asked for the end, and is to be answered.</param>
/// <param name="Failure">Why that was last given up; null when it was not.</param>
public sealed record TakeoverState(TakeoverPhase Phase, ulong Source, ulong Copy, bool IsSwitching, string? Failure)
{
    /// <summary>The state of a cluster that takes over from nobody.</summary>
    public static TakeoverState None { get; } = new(TakeoverPhase.None, 0, 0, IsSwitching: false, null);

    /// <summary>Whether another cluster is still the writer.</summary>
    public bool IsActive => Phase is TakeoverPhase.Copying or TakeoverPhase.Following;

    /// <summary>Reads what <see cref="ToJson"/> wrote; empty is <see cref="None"/>.</summary>
    /// <exception cref="JsonException">It is something else.</exception>
    public static TakeoverState FromJson(string json) => json.Length == 0 ? None : JsonSerializer.Deserialize(json, TakeoverJson.Default.TakeoverState) ?? throw new JsonException("null is not a valid takeover state");

    /// <summary>Writes the state for a checkpoint; empty for <see cref="None"/>.</summary>
    public string ToJson() => Phase == TakeoverPhase.None ? "" : JsonSerializer.Serialize(this, TakeoverJson.Default.TakeoverState);
}

/// <summary>Reads and writes the state by generated code.</summary>
[JsonSerializable(typeof(TakeoverState))]
internal sealed partial class TakeoverJson : JsonSerializerContext;
