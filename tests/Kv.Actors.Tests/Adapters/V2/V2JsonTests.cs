using System.Text.Json;
using Kv.Actors.Adapters.V2;
using Xunit;

namespace Kv.Actors.Tests.Adapters.V2;

public sealed class V2JsonTests
{
    /// <summary>The first release serialized these objects by reflection.</summary>
    [Fact]
    public void Nodes_and_events_are_stored_as_in_the_first_release()
    {
        var file = new V2Node("/a/ü", "<text> \"quoted\"", 5, 7, new DateTimeOffset(2026, 1, 2, 3, 4, 5, 678, TimeSpan.Zero));
        var expiry = new V2Event("expire", new V2Node("/a", null, 4) { IsDirectory = true }, file) { IsSilent = true };
        var stored = JsonSerializer.Serialize(expiry);
        Assert.Equal(stored, JsonSerializer.Serialize(expiry, V2Json.Default.V2Event));
        Assert.Equal(stored, JsonSerializer.Serialize(JsonSerializer.Deserialize(stored, V2Json.Default.V2Event)));
        Assert.Empty(JsonSerializer.Deserialize(JsonSerializer.Serialize(file), V2Json.Default.V2Node)!.Nodes);
    }
}
