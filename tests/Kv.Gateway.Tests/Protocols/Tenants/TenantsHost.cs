using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Gateway.Tests.Commands;
using Kv.Gateway.Tests.Consul;
using Xunit;

namespace Kv.Gateway.Tests.Tenants;

/// <summary>A member on which the teams <c>a</c> and <c>b</c> are tenants. The quota of <c>a</c> is 100 kB.</summary>
public sealed class TenantsHost : IAsyncLifetime
{
    public TeamsHost Teams { get; } = new();

    public async ValueTask InitializeAsync()
    {
        await Teams.InitializeAsync();
        Assert.Equal(0, (await RunAsync("add a --prefix a/ --prefix consul/kv/a/ --prefix consul/service/a/ --users a --quota 100kB")).ExitCode);
        Assert.Equal(0, (await RunAsync("add b --prefix b/ --subtree /b --users b")).ExitCode);
    }

    public ValueTask DisposeAsync() => Teams.DisposeAsync();

    public async Task<JsonNode> ShowAsync(string name) => JsonNode.Parse((await RunAsync($"show {name} -w json", name)).Output)!["tenants"]![0]!;

    public async Task<string> MetricsAsync(Metadata login)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", login.GetValue("token"));
        return await http.GetStringAsync(new Uri($"http://{Teams.Member.Endpoint}/metrics"));
    }

    /// <summary>Runs <c>kvactors tenant</c>.</summary>
    internal Task<CommandRun> RunAsync(string arguments, string user = "root") =>
        CommandRun.OfAsync(["tenant", .. arguments.Split(' '), $"--endpoints={Teams.Member.Endpoint}", $"--user={user}:{user}"]);
}
