using System.Text.Json.Serialization;

namespace Kv.Gateway.V2;

/// <summary>Reads and writes the nodes and events of the v2 key tree as the store has them, by generated code.</summary>
[JsonSerializable(typeof(V2Node))]
[JsonSerializable(typeof(V2Event))]
internal sealed partial class V2Json : JsonSerializerContext;
