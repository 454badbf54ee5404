using Grpc.Core;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Logging;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Services;

/// <summary>Tests auth under load: password guessing, and administrators who change permissions while clients work.</summary>
public sealed class AuthLoadTests
{
    /// <summary>Logins that arrive faster than they can be checked are refused at once. Nothing queues up, and other clients keep writing.</summary>
    [Fact]
    public async Task Thousands_of_wrong_passwords_are_all_refused_and_delay_no_write()
    {
        var count = TestLength.Of(2000, 10_000);
        using var log = new LineCount();
        await using var node = new AuthHost { Logs = log };
        await node.InitializeAsync();
        var root = await node.RootAsync();
        var began = TimeProvider.System.GetTimestamp();
        var guesses = Enumerable.Range(0, count)
            .Select(i =>
                Assert.ThrowsAsync<RpcException>(() =>
                    node.Auth.AuthenticateAsync(new AuthenticateRequest { Name = i % 2 == 0 ? "root" : $"{i}", Password = $"{i}" }).ResponseAsync)).ToList();
        for (var i = 0; i < 100; i++)
        {
            await node.Kv.PutAsync(new PutRequest { Key = B($"{i}") }, root);
        }

        await node.LoginAsync("root");
        var refused = (await Task.WhenAll(guesses)).CountBy(static guess => guess.Status.Detail).ToDictionary();
        Assert.Equal(
            count, refused["etcdserver: authentication failed, invalid user ID or password"] + refused.GetValueOrDefault("etcdserver: too many requests"));
        // Or they would fill the disk.
        Assert.InRange(log.Of("invalid authentication request"), 1, 21 + (int)TimeProvider.System.GetElapsedTime(began).TotalSeconds);
    }

    /// <summary>Each change outdates the auth revision of requests in flight. They are checked again, and only forbidden requests fail.</summary>
    [Fact]
    public async Task A_user_keeps_writing_while_permissions_of_others_change()
    {
        await using var node = new AuthHost();
        await node.InitializeAsync();
        var (root, user) = (await node.RootAsync(), await node.AddUserAsync("user", "u/"));
        using var over = new CancellationTokenSource();
        var writers = Enumerable.Range(0, 8).Select(async writer =>
        {
            var written = 0;
            while (!over.IsCancellationRequested)
            {
                await node.Kv.PutAsync(new PutRequest { Key = B($"u/{writer}") }, user);
                Assert.Single((await node.Kv.RangeAsync(new RangeRequest { Key = B($"u/{writer}") }, user)).Kvs);
                written++;
            }

            return written;
        }).ToList();
        await Task.WhenAll(Enumerable.Range(0, 2).Select(async administrator =>
        {
            for (var i = 0; i < 40; i++)                       // both change the same role, and no change is lost
            {
                await node.Auth.RoleGrantPermissionAsync(
                    new AuthRoleGrantPermissionRequest { Name = "user", Perm = new Permission { Key = B($"p/{administrator}/{i}") } }, root);
            }
        }));
        await over.CancelAsync();
        Assert.All(await Task.WhenAll(writers), static written => Assert.True(written > 0));
        Assert.Equal(81, (await node.Auth.RoleGetAsync(new AuthRoleGetRequest { Role = "user" }, root)).Perm.Count);
    }

    /// <summary>An anonymous client succeeds only while auth is off, and the switch loses or tears no write.</summary>
    [Fact]
    public async Task Auth_is_switched_on_and_off_under_load()
    {
        await using var node = new AuthHost();
        await node.InitializeAsync();
        await node.RootAsync();
        using var over = new CancellationTokenSource();
        var strangers = Enumerable.Range(0, 4).Select(async stranger =>
        {
            var (allowed, refused) = (0, 0);
            while (!over.IsCancellationRequested)
            {
                try
                {
                    await node.Kv.PutAsync(new PutRequest { Key = B($"s/{stranger}") });
                    allowed++;
                }
                catch (RpcException failure)
                {
                    Assert.Equal(AuthHost.NoUser, failure.Status.Detail);
                    refused++;
                }
            }

            return (allowed, refused);
        }).ToList();
        for (var i = 0; i < 20; i++)
        {
            await node.Auth.AuthDisableAsync(new AuthDisableRequest(), await node.LoginAsync("root"));
            await node.Kv.PutAsync(new PutRequest { Key = B("open") });
            await node.Auth.AuthEnableAsync(new AuthEnableRequest());
            await FailsAsync(StatusCode.InvalidArgument, AuthHost.NoUser, node.Kv.PutAsync(new PutRequest { Key = B("shut") }));
        }

        await over.CancelAsync();
        var root = await node.LoginAsync("root");
        var results = await Task.WhenAll(strangers);
        for (var i = 0; i < results.Length; i++)
        {
            var written = (await node.Kv.RangeAsync(new RangeRequest { Key = B($"s/{i}") }, root)).Kvs;
            Assert.Equal(results[i].allowed, written.Count == 0 ? 0 : written[0].Version);
        }

        Assert.Empty((await node.Kv.RangeAsync(new RangeRequest { Key = B("shut") }, root)).Kvs);
    }
}
