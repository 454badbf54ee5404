using System.Text.Json.Serialization;
using Kv.Actors.Adapters.ZooKeeper.Import;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Gateway.ZooKeeper.Import;

/// <summary>The paths and JSON messages of an import. Each call is safe to repeat, and is answered with an <see cref="ImportProgress"/>.</summary>
/// <remarks><code>
///  begin     {"plan":{"id":7,"lastZxid":55,"nodes":24,"bytes":2310,"largestBytes":140,"largestPath":"/a"}}
///  nodes     {"id":7,"first":0,"nodes":"BASE64"}       repeated, each time from the number in the last response
///  finish    {"id":7}
///  abandon   {}
/// </code></remarks>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ImportRequest))]
[JsonSerializable(typeof(ImportProgress))]
internal sealed partial class ImportWire : JsonSerializerContext
{
    public const string Begin = "/v3/zookeeper-import/begin", Nodes = "/v3/zookeeper-import/nodes", Finish = "/v3/zookeeper-import/finish",
        Abandon = "/v3/zookeeper-import/abandon";
}

/// <summary>The body of all calls.</summary>
/// <param name="Plan">To begin.</param>
/// <param name="Id">The plan's id.</param>
/// <param name="First">The number of nodes before this batch.</param>
/// <param name="Nodes">The batch: encoded <see cref="ImportedNode"/>s.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record ImportRequest(ImportPlan? Plan = null, long Id = 0, long First = 0, byte[]? Nodes = null);
