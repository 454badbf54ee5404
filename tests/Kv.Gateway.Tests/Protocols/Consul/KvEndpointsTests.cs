using System.Text;
using System.Text.Json.Nodes;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests keys and sessions beyond the comparison with Consul: together with etcd's API, and with users.</summary>
public sealed class KvEndpointsTests(ConsulApiTests.Host node) : IClassFixture<ConsulApiTests.Host>
{
    [Fact]
    public async Task A_key_has_the_same_bytes_in_both_apis_and_no_flags_from_etcd()
    {
        Assert.Equal("true", await PutAsync("both/a?flags=7", "1"));
        Assert.Equal("1", (await node.Kv.RangeAsync(new RangeRequest { Key = B("consul/kv/both/a") })).Kvs.Single().Value.ToStringUtf8());
        var put = await node.Kv.PutAsync(new PutRequest { Key = B("consul/kv/both/a"), Value = B("2") });
        var entry = await GetAsync("both/a");
        Assert.Equal(("Mg==", 7, put.Header.Revision), ((string)entry["Value"]!, (int)entry["Flags"]!, (long)entry["ModifyIndex"]!));
        await node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("consul/kv/both/a") });
        await node.Kv.PutAsync(new PutRequest { Key = B("consul/kv/both/a"), Value = B("3") });
        Assert.Equal(0, (int)(await GetAsync("both/a"))["Flags"]!);                      // the flags belonged to the deleted key
        Assert.Equal("true", await PutAsync("both/a?flags=7", "3"));
        Assert.Equal(7, (int)(await GetAsync("both/a"))["Flags"]!);
    }

    /// <summary>Many clients increment at once, each with a read and a conditional write.</summary>
    [Fact]
    public async Task Of_many_who_swap_at_once_each_swap_is_made_once()
    {
        await PutAsync("counter", "0");
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            for (var done = 0; done < 10;)
            {
                var entry = await GetAsync("counter");
                var value = int.Parse(Encoding.UTF8.GetString(Convert.FromBase64String((string)entry["Value"]!)));
                done += await PutAsync($"counter?cas={entry["ModifyIndex"]}", $"{value + 1}") == "true" ? 1 : 0;
            }
        }));
        Assert.Equal("80", await node.Consul.GetStringAsync("/v1/kv/counter?raw"));
    }

    [Fact]
    public async Task A_user_may_do_what_his_roles_permit()
    {
        var consul = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var closed = new AuthHost("kv.auth.bcrypt-cost = 4", "--enable-consul", $"--listen-consul-urls={consul}");
        await closed.InitializeAsync();
        var login = (await closed.AddUserAsync("app", "consul/kv/app/")).Single().Value;
        using var http = new HttpClient { BaseAddress = new Uri(consul), Timeout = ServiceHost.Patience };
        Assert.Equal((403, "Permission denied"), await AskAsync(HttpMethod.Get, "/v1/kv/app/a", ""));
        Assert.Equal((403, "ACL not found"), await AskAsync(HttpMethod.Get, "/v1/kv/app/a", "app:wrong"));
        Assert.Equal((403, "ACL not found"), await AskAsync(HttpMethod.Get, "/v1/kv/app/a", "adf4238a-882b-9ddc-4a9d-5b6758e4159e"));
        foreach (var token in (string[])["app:app", login])
        {
            Assert.Equal((200, "true"), await AskAsync(HttpMethod.Put, "/v1/kv/app/a?flags=1", token));
            Assert.Equal((403, "Permission denied"), await AskAsync(HttpMethod.Put, "/v1/kv/other", token));
            Assert.Equal((200, "[\"app/a\"]"), await AskAsync(HttpMethod.Get, "/v1/kv/?keys", token));
            Assert.Equal(200, (await AskAsync(HttpMethod.Get, "/v1/kv/app/a?index=1000000&wait=1ms", token)).Status);
        }

        var session = JsonNode.Parse((await AskAsync(HttpMethod.Put, "/v1/session/create", "app:app")).Body)!["ID"];
        Assert.Equal((200, "true"), await AskAsync(HttpMethod.Put, $"/v1/kv/app/lock?acquire={session}", "app:app"));
        await closed.ForbidAsync("app", "consul/kv/app/");
        Assert.Equal((403, "Permission denied"), await AskAsync(HttpMethod.Put, "/v1/kv/app/a", "app:app"));

        async Task<(int Status, string Body)> AskAsync(HttpMethod method, string path, string token)
        {
            using var request = new HttpRequestMessage(method, path);
            if (token.Length > 0)
            {
                request.Headers.Add("X-Consul-Token", token);
            }

            using var response = await http.SendAsync(request);
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    private async Task<string> PutAsync(string key, string value)
    {
        using var response = await node.Consul.PutAsync(new Uri($"/v1/kv/{key}", UriKind.Relative), new StringContent(value));
        return await response.Content.ReadAsStringAsync();
    }

    private async Task<JsonNode> GetAsync(string key) => (await node.Consul.GetFromJsonAsync<JsonArray>($"/v1/kv/{key}"))!.Single()!;
}
