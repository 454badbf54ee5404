using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Json;

public sealed class DeniedWatchTests(AuthHost node) : IClassFixture<AuthHost>
{
    [Fact]
    public async Task A_response_ends_when_its_last_watcher_has_lost_its_permission()
    {
        var root = await node.RootAsync();
        var user = await node.AddUserAsync("user", "a");
        await node.PermitAsync("user", "c");
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{node.Endpoint}/v3/watch");
        request.Content = new StringContent("""{"create_request":{"key":"YQ=="}} {"create_request":{"key":"Yw=="}}""");
        request.Headers.TryAddWithoutValidation("Authorization", user.GetValue("token"));
        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        await ExpectAsync("created");
        await ExpectAsync("created");

        await node.Auth.RoleRevokePermissionAsync(new AuthRoleRevokePermissionRequest { Role = "user", Key = B("a"), RangeEnd = B("b") }, root);
        await ExpectAsync("canceled");
        await node.Kv.PutAsync(new PutRequest { Key = B("c") }, root);
        await ExpectAsync("events");

        await node.Auth.RoleDeleteAsync(new AuthRoleDeleteRequest { Role = "user" }, root);
        await ExpectAsync("canceled");
        Assert.Contains(AuthHost.Denied, await lines.ReadToEndAsync().WaitAsync(ServiceHost.Patience), StringComparison.Ordinal);

        async Task ExpectAsync(string field) => Assert.Contains(field, await lines.ReadLineAsync().WaitAsync(ServiceHost.Patience), StringComparison.Ordinal);
    }
}
