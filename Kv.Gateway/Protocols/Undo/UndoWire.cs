using System.Text.Json.Serialization;
using Kv.Gateway.CommandEndpoints;

namespace Kv.Gateway.Undo;

/// <summary>The paths and JSON messages of an undo. Keys are base64.</summary>
/// <remarks>
/// A request is one <see cref="UndoRequest"/>. The response has one <see cref="UndoLine"/> a line, like a stream of etcd's JSON API: progress every second,
/// then the report or an error. An error before the first line is an ordinary error response.
/// <code>
///  preview   {"prefixes":["YXBwLw=="],"to":"10m"}
///            {"result":{"progress":"reading the backup"}}
///            {"result":{"plan":{"cluster":"cdf8…","to":17,"revision":42,…},"groups":[{"action":"recreate","count":2,"keys":[…],…}],…}}
///  apply     {"prefixes":["YXBwLw=="],"plan":{"cluster":"cdf8…","to":17,"revision":42,…}}
/// </code></remarks>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true)]
[JsonSerializable(typeof(UndoRequest))]
[JsonSerializable(typeof(UndoLine))]
internal sealed partial class UndoWire : JsonSerializerContext
{
    public const string Preview = "/v3/undo/preview", Apply = "/v3/undo/apply";

    /// <summary>The default and the highest <see cref="UndoRequest.Limit"/>.</summary>
    public const int DefaultLimit = 20, MaxLimit = 1000;
}

/// <summary>The body of both calls.</summary>
/// <param name="Prefixes">Selected prefixes.</param>
/// <param name="Keys">Selected single keys.</param>
/// <param name="All">Selects all keys.</param>
/// <param name="To">For a preview: the time or revision.</param>
/// <param name="Plan">To apply: from the preview.</param>
/// <param name="Limit">Number of keys to list in each group.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record UndoRequest(
    IReadOnlyList<byte[]>? Prefixes = null, IReadOnlyList<byte[]>? Keys = null, bool All = false, string? To = null, UndoPlanId? Plan = null,
    int Limit = UndoWire.DefaultLimit);

/// <summary>Identifies a preview: the cluster's id in hexadecimal, the revision to return to, the preview's revision, and its checksum.</summary>
internal sealed record UndoPlanId(string Cluster, long To, long Revision, uint Checksum);

/// <summary>A line of a response.</summary>
internal sealed record UndoLine(UndoReport? Result = null, CommandFailure? Error = null);

/// <summary>The progress, or the outcome of a call.</summary>
/// <param name="Progress">What the member is doing; null in the last line.</param>
/// <param name="Plan">Confirms the preview.</param>
/// <param name="Groups">The keys that differ, by action. Empty groups are left out.</param>
/// <param name="Notes">Sentences that the user should read before confirming.</param>
/// <param name="Source">In a preview, <c>history</c> or <c>backup</c>.</param>
/// <param name="Permitted">In a preview, whether the user may make all writes.</param>
/// <param name="Fits">In a preview, false if the writes would exceed a limit. A note then says which, so that older commands show it too.</param>
internal sealed record UndoReport(
    string? Progress = null, UndoPlanId? Plan = null, IReadOnlyList<UndoGroup>? Groups = null, IReadOnlyList<string>? Notes = null, string? Source = null,
    bool? Permitted = null, bool? Fits = null);

/// <summary>The keys of one action.</summary>
/// <param name="Action">Its name, for programs.</param>
/// <param name="Text">Its description, which follows "3 keys".</param>
/// <param name="Skipped">Whether the keys are left as they are.</param>
/// <param name="Count">Number of keys.</param>
/// <param name="Keys">The first keys.</param>
internal sealed record UndoGroup(string Action, string Text, bool Skipped, long Count, IReadOnlyList<UndoKey> Keys);

/// <summary>A listed key, or its beginning if it is long.</summary>
internal sealed record UndoKey(byte[] Key, bool Cut);
