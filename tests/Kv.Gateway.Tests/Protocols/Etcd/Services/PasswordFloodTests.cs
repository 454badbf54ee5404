using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Services;

/// <summary>Compares the time of writes with that of password checks. A slow disk could change the result, so it is in the system tier.</summary>
[SystemTier(Suite.Timing)]
public sealed class PasswordFloodTests
{
    [Fact]
    public async Task Writes_go_on_while_many_wrong_passwords_are_checked()
    {
        await using var node = new AuthHost("kv.auth.bcrypt-cost = 11");
        await node.InitializeAsync();
        var root = await node.RootAsync();
        var guesses = Enumerable.Range(0, 16)
            .Select(i => node.Auth.AuthenticateAsync(new AuthenticateRequest { Name = "root", Password = $"{i}" }).ResponseAsync).ToList();
        for (var i = 0; i < 100; i++)
        {
            await node.Kv.PutAsync(new PutRequest { Key = B($"{i}") }, root);
        }

        await node.LoginAsync("root");                         // a user who has logged in before is not delayed either
        Assert.Contains(guesses, static guess => !guess.IsCompleted);
        foreach (var guess in guesses)
        {
            Assert.Equal(StatusCode.InvalidArgument, (await Assert.ThrowsAsync<RpcException>(() => guess)).StatusCode);
        }
    }
}
