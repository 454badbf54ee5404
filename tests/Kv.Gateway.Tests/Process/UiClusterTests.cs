using System.Text.Json.Nodes;
using Kv.Gateway.Tests.Ui;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests the web UI of a follower, which queries the other members over the peer port.</summary>
[SystemTier(Suite.Operations)]
public sealed class UiClusterTests
{
    [Fact]
    public async Task A_follower_shows_all_members_and_passes_a_change_of_leader_on()
    {
        await using var servers = await ProcessCluster.StartAsync(3);
        using var first = new UiClient(servers[0].Endpoint);
        var overview = await Eventually.ReturnsAsync(() => first.GetAsync("api/overview"), static overview =>
            Members(overview).All(static member => member["version"] is not null && member["lag"] is not null)
                && Members(overview).Count(static member => member["roundTripMs"] is not null) >= 2);
        Assert.Equal(["a", "b", "c"], Members(overview).Select(static member => (string)member["name"]!).Order(StringComparer.Ordinal));

        var leader = Leader(overview);
        var (follower, heir) = (servers.First(server => server.Name != leader), servers.Last(server => server.Name != leader));
        using var page = new UiClient(follower.Endpoint);
        var target = Convert.ToUInt64((string)Members(overview).Single(member => (string)member["name"]! == heir.Name)["id"]!, 16);
        var (status, answer) = await page.AskAsync("v3/maintenance/transfer-leadership", $$"""{"targetID":"{{target}}"}""");
        Assert.True((int)status == 200, $"{answer}");
        await Eventually.ReturnsAsync(() => page.GetAsync("api/overview"), overview => Leader(overview) == heir.Name);

        await heir.KillAsync();
        var lost = await Eventually.ReturnsAsync(
            () => page.GetAsync("api/overview"), overview => Members(overview).Any(static member => (string)member["state"]! == "unreachable"));
        Assert.Null(Members(lost).Single(member => (string)member["name"]! == heir.Name)["version"]);
    }

    private static IEnumerable<JsonNode> Members(JsonNode overview) => overview["members"]!.AsArray().Select(static member => member!);

    private static string? Leader(JsonNode overview) =>
        (string?)Members(overview).FirstOrDefault(static member => (string)member["state"]! == "leader")?["name"];
}
