using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests that members find each other through a real etcd.</summary>
[SystemTier(Suite.Programs)]
public sealed class DiscoveryTests : IDisposable
{
    private static readonly Dictionary<string, string> _api3 = new() { ["ETCDCTL_API"] = "3" };
    private readonly string _scratch = Directory.CreateTempSubdirectory("kv-discovery-").FullName;

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    [InteropFact("etcdctl", "etcd")]
    public async Task Three_members_find_each_other_through_an_etcd_by_either_protocol_and_a_fourth_is_refused()
    {
        var (client, peer) = (FreePorts.Next(), FreePorts.Next());
        using var http = new HttpClient();
        using var etcd = BackgroundProcess.Start(
            "etcd",
            [
                "--data-dir", Path.Combine(_scratch, "etcd"), $"--listen-client-urls=http://127.0.0.1:{client}",
                $"--advertise-client-urls=http://127.0.0.1:{client}", "--enable-v2",
                $"--listen-peer-urls=http://127.0.0.1:{peer}", $"--initial-advertise-peer-urls=http://127.0.0.1:{peer}",
                $"--initial-cluster=default=http://127.0.0.1:{peer}",
            ],
            static _ => { });
        var directory = $"http://127.0.0.1:{client}/v2/keys/found/by-v2";
        var put = new[]
        {
            "--endpoints", $"127.0.0.1:{client}", "--dial-timeout=30s", "--command-timeout=30s", "put", "/_etcd/registry/by-v3/_config/size", "3",
        };
        (await Command.RunAsync("etcdctl", put, variables: _api3)).Succeeded();
        (await http.PutAsync($"{directory}/_config/size", new FormUrlEncodedContent([KeyValuePair.Create("value", "3")]))).EnsureSuccessStatusCode();

        await FindAsync(http, $"--discovery={directory}");
        await FindAsync(http, $"--discovery-endpoints=http://127.0.0.1:{client}", "--discovery-token=by-v3");
        await etcd.KillAsync();
    }

    private static async Task FindAsync(HttpClient http, params string[] flags)
    {
        var members = Enumerable.Range(0, 3).Select(i => KvServer.Prepare($"m{i.ToString(CultureInfo.InvariantCulture)}", flags)).ToList();
        try
        {
            await Task.WhenAll(members.Select(static member => member.LaunchAsync()));
            using var response = await http.PostAsJsonAsync($"{members[0].Url}/v3/cluster/member/list", new JsonObject());
            var list = await response.Content.ReadFromJsonAsync<JsonNode>();
            Assert.Equal(["m0", "m1", "m2"], list!["members"]!.AsArray().Select(static member => (string?)member!["name"]).Order(StringComparer.Ordinal));

            await using var late = KvServer.Prepare("late", flags);
            Assert.Contains(
                "discovery: cluster is full", (await Assert.ThrowsAsync<InvalidOperationException>(late.LaunchAsync)).Message, StringComparison.Ordinal);
        }
        finally
        {
            await Task.WhenAll(members.Select(static member => member.DisposeAsync().AsTask()));
        }
    }
}
