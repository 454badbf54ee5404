using System.Text.Json.Nodes;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>A member named <c>default</c> with Consul's API and auth enabled.</summary>
/// <remarks>
/// The teams <c>a</c> and <c>b</c> have the manual's permissions for their service and their keys. <c>old</c> has those of the manual of 0.1.0,
/// <c>reader</c> may see the catalog, and <c>none</c> has no permission for Consul's keys.
/// </remarks>
public sealed class TeamsHost : IAsyncLifetime
{
    private readonly HttpClient _http;

    public TeamsHost()
    {
        var url = $"http://127.0.0.1:{FreePorts.Next()}";
        Member = new AuthHost("kv.auth.bcrypt-cost = 4", "--enable-consul", $"--listen-consul-urls={url}", "--listen-consul-dns=");
        _http = new HttpClient { BaseAddress = new Uri(url), Timeout = ServiceHost.Patience };
    }

    public AuthHost Member { get; }

    public StoreRoot State => Member.Node.PublishedState.Current;

    public async ValueTask InitializeAsync()
    {
        await Member.InitializeAsync();
        foreach (var team in (string[])["a", "b"])
        {
            await Member.AddUserAsync(team, $"consul/service/{team}/");
            await Member.PermitAsync(team, $"consul/kv/{team}/");
            await Member.PermitAsync(team, "consul/catalog/node/", Permission.Types.Type.Read);
        }

        await Member.AddUserAsync("old", "consul/service/old/", Permission.Types.Type.Write);
        await Member.PermitAsync("old", "consul/", Permission.Types.Type.Read);
        await Member.PermitAsync("old", "services/", Permission.Types.Type.Read);
        await Member.AddUserAsync("reader", "consul/catalog/", Permission.Types.Type.Read);
        await Member.AddUserAsync("none", "elsewhere/");
        await Eventually.HoldsAsync(() => Has(CatalogKeys.Published("consul", "default", "consul")));
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Member.DisposeAsync();
    }

    /// <summary>Sends a request that is written as <c>METHOD PATH BODY</c>, with the path below <c>/v1/</c>.</summary>
    public async Task<(int Status, string Body, string? Index)> AskAsync(string user, string call, string? machine = null)
    {
        var parts = call.Split(' ', 3);
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), $"/v1/{parts[1]}");
        request.Content = parts.Length > 2 ? new StringContent(parts[2].Replace('\'', '"')) : null;
        request.Headers.Add("X-Consul-Token", $"{user}:{user}");
        if (machine is not null)
        {
            request.Headers.Add("X-Forwarded-For", machine);
        }

        using var response = await _http.SendAsync(request);
        var index = response.Headers.TryGetValues("X-Consul-Index", out var values) ? values.Single() : null;
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(), index);
    }

    /// <summary>Sends a request that must succeed, and returns the body.</summary>
    public async Task<string> DoAsync(string user, string call, string? machine = null)
    {
        var (status, body, _) = await AskAsync(user, call, machine);
        Assert.True(status == 200, $"{user}: {call}: {status} {body}");
        return body;
    }

    public async Task<JsonNode> GetAsync(string user, string path) => JsonNode.Parse(await DoAsync(user, $"GET {path}"))!;

    public async Task<string> CreateSessionAsync(string user, string json = "{'LockDelay':'0s'}") =>
        (string)JsonNode.Parse(await DoAsync(user, $"PUT session/create {json}"))!["ID"]!;

    /// <summary>Writes a key through etcd's API.</summary>
    public async Task PutAsync(string user, string key, string value, long lease = 0) => await Member.Kv.PutAsync(
        new PutRequest { Key = NodeHost.B(key), Value = NodeHost.B(value.Replace('\'', '"')), Lease = lease }, await Member.LoginAsync(user));

    public bool Has(string key) => State.Kv.Get(CatalogKeys.Bytes(key)) is not null;

    /// <summary>Lists the keys under a prefix, each with its revision and value.</summary>
    public List<string> Dump(string prefix = "consul/") =>
    [
        .. State.Kv.Range(new RangeQuery(KeyRange.Prefix(prefix))).Value!.Kvs.ToArray()
            .Select(static kv => $"{CatalogKeys.Text(kv.Key)} {kv.ModRevision} {CatalogKeys.Text(kv.ReadValue().Span)}"),
    ];

    /// <summary>Waits until health checking has handled all earlier changes.</summary>
    public async Task SettleAsync()
    {
        var id = Guid.NewGuid().ToString();
        await DoAsync("root", $"PUT agent/service/register {{'Name':'probe','ID':'{id}','Port':1}}");
        await Eventually.HoldsAsync(() => Has(CatalogKeys.Published("probe", "default", id)));
        await DoAsync("root", $"PUT agent/service/deregister/{id}");
    }
}
