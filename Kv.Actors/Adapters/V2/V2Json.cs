using System.Text.Json.Serialization;

namespace Kv.Actors.Adapters.V2;

/// <summary>The generated serializer for the stored form of nodes and events. Their property names are part of the data format.</summary>
[JsonSerializable(typeof(V2Node))]
[JsonSerializable(typeof(V2Event))]
internal sealed partial class V2Json : JsonSerializerContext;
