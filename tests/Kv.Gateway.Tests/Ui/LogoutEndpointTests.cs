using System.Net;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Ui;

public sealed class LogoutEndpointTests : IDisposable
{
    private readonly string _secret = Path.GetTempFileName();

    public void Dispose() => File.Delete(_secret);

    [Theory]
    [InlineData("simple")]
    [InlineData("jwt")]
    public async Task A_logout_ends_its_token_and_its_watches_and_no_other_login(string kind)
    {
        await File.WriteAllTextAsync(_secret, "a secret for the test");
        var tokens = kind == "jwt" ? $"jwt,sign-method=HS256,priv-key={_secret}" : kind;
        await using var node = new AuthHost("kv.auth.bcrypt-cost = 4, kv.ui.write = off", $"--auth-token={tokens}");
        await node.InitializeAsync();
        await node.Auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "root" });
        await node.Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await node.Auth.AuthEnableAsync(new AuthEnableRequest());
        var (ended, other) = (await node.LoginAsync("root"), await node.LoginAsync("root"));
        using var watch = node.Watch.Watch(ended);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = B("key") } });
        Assert.True(await watch.ResponseStream.MoveNext().WaitAsync(ServiceHost.Patience));
        using var page = new UiClient(node.Endpoint, ended);

        Assert.Equal(HttpStatusCode.OK, (await page.AskAsync("api/logout", "{}")).Status);

        await node.Kv.PutAsync(new PutRequest { Key = B("key") }, other);
        await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, node.Kv.RangeAsync(new RangeRequest { Key = B("key") }, ended));
        await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, node.Auth.UserAddAsync(new AuthUserAddRequest { Name = "more" }, ended));
        Assert.Equal(HttpStatusCode.Unauthorized, (await page.AskAsync("api/overview")).Status);
        Assert.True(await watch.ResponseStream.MoveNext().WaitAsync(ServiceHost.Patience));
        Assert.EndsWith(AuthHost.Invalid, watch.ResponseStream.Current.CancelReason, StringComparison.Ordinal);
    }
}
