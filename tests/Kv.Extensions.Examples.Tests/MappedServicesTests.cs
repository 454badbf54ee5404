using System.Net;
using Akka.Hosting;
using Kv.Actors.Settings;
using Kv.Client;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests a member that an ASP.NET application serves through its own web server, beside its own pages.</summary>
public sealed class MappedServicesTests : IDisposable
{
    private readonly string _dir = Directory.CreateTempSubdirectory("kv-mapped-").FullName;
    private readonly int _grpc = FreePorts.Next();
    private readonly int _pages = FreePorts.Next();
    private readonly int _unused = FreePorts.Next();
    private readonly int _peer = FreePorts.Next();

    public void Dispose() => Directory.Delete(_dir, recursive: true);

    /// <summary>The application's port for gRPC.</summary>
    internal int GrpcPort => _grpc;

    internal WebApplication Build(bool withNode = true, string hocon = "")
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(IPAddress.Loopback, _grpc, static listen => listen.Protocols = HttpProtocols.Http2);
            kestrel.Listen(IPAddress.Loopback, _pages);
        });
        builder.Services.AddAkka("shop", akka =>
        {
            if (withNode)
            {
                akka.WithKvNode($$"""
                    kv.data-dir = {{HoconText.Quote(_dir)}}
                    kv.client { listen-urls = ["http://127.0.0.1:{{_unused}}"], advertise-urls = ["http://127.0.0.1:{{_grpc}}"] }
                    kv.peer { listen-urls = ["http://127.0.0.1:{{_peer}}"], advertise-urls = ["http://127.0.0.1:{{_peer}}"] }
                    kv.persistence.journal.first-segment-bytes = 64 KiB
                    {{hocon}}
                    """);
            }
        });
        return builder.Build();
    }

    [Fact]
    public async Task Clients_reach_the_member_through_the_application_s_web_server()
    {
        await using var app = Build();
        app.MapKvServices();
        app.MapGet("/health", static () => "the shop is open");
        app.MapGet("/cart/{user}", static (string user) => $"cart of {user}");
        await app.StartAsync(TestContext.Current.CancellationToken);

        await using var kv = new KvClient(new KvClientOptions { Endpoints = [$"http://127.0.0.1:{_grpc}"], Timeout = PatientTestKit.Patience });
        await kv.PutAsync("color", "red", TestContext.Current.CancellationToken);
        Assert.Equal("red", (await kv.GetAsync("color", TestContext.Current.CancellationToken))?.Value.ToString());

        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{_pages}") };
        Assert.Contains("\"value\":\"cmVk\"", await PostAsync(http, "/v3/kv/range", """{"key":"Y29sb3I="}"""), StringComparison.Ordinal);
        Assert.Contains("etcdserver", await http.GetStringAsync("/version"), StringComparison.Ordinal);
        Assert.Contains("etcd_server_has_leader 1", await http.GetStringAsync("/metrics"), StringComparison.Ordinal);
        Assert.Contains("<html", await http.GetStringAsync("/ui/"), StringComparison.Ordinal);
        Assert.Equal("the shop is open", await http.GetStringAsync("/health"));
        Assert.Equal("cart of eve", await http.GetStringAsync("/cart/eve"));
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/v4")).StatusCode);
        using (var own = new HttpClient())
        {
            await Assert.ThrowsAsync<HttpRequestException>(() => own.GetAsync($"http://127.0.0.1:{_unused}/health"));
        }

        using var watch = await http.SendAsync(
            new HttpRequestMessage(HttpMethod.Post, "/v3/watch") { Content = new StringContent("""{"create_request":{"key":"YQ=="}}""") },
            HttpCompletionOption.ResponseHeadersRead);
        watch.EnsureSuccessStatusCode();
        await app.StopAsync(TestContext.Current.CancellationToken).WaitAsync(PatientTestKit.Patience);
    }

    [Fact]
    public async Task The_application_s_middleware_does_not_continue_on_the_store_s_thread()
    {
        await using var app = Build();
        var threads = System.Threading.Channels.Channel.CreateBounded<string?>(20);
        app.Use(async (http, next) =>
        {
            await next(http);
            threads.Writer.TryWrite(Thread.CurrentThread.Name);
        });
        app.MapKvServices();
        await app.StartAsync(TestContext.Current.CancellationToken);

        await using var kv = new KvClient(new KvClientOptions { Endpoints = [$"http://127.0.0.1:{_grpc}"], Timeout = PatientTestKit.Patience });
        for (var i = 0; i < 10; i++)
        {
            await kv.PutAsync("color", "red", TestContext.Current.CancellationToken);
            Assert.NotEqual(TestMember.StoreThread, await threads.Reader.ReadAsync(TestContext.Current.CancellationToken));
        }

        await app.StopAsync(TestContext.Current.CancellationToken).WaitAsync(PatientTestKit.Patience);
    }

    [Fact]
    public async Task Without_a_member_the_mapping_fails_with_an_explanation()
    {
        await using var app = Build(withNode: false);
        Assert.Contains("WithKvNode", Assert.Throws<InvalidOperationException>(() => app.MapKvServices()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_protocol_that_is_enabled_is_mapped_too()
    {
        await using var app = Build(hocon: "kv.client.enable-v2 = on");
        app.MapKvServices();
        await app.StartAsync(TestContext.Current.CancellationToken);

        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{_pages}") };
        Assert.Contains("\"action\":\"get\"", await http.GetStringAsync("/v2/keys/"), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/debug/vars")).StatusCode);
        await app.StopAsync(TestContext.Current.CancellationToken).WaitAsync(PatientTestKit.Patience);
    }

    [Fact]
    public async Task A_protocol_that_needs_its_own_listener_cannot_be_mapped()
    {
        await using var app = Build(hocon: "kv.consul.enabled = on");
        Assert.Contains("kv.consul.enabled", Assert.Throws<InvalidOperationException>(() => app.MapKvServices()).Message, StringComparison.Ordinal);
    }

    private static async Task<string> PostAsync(HttpClient http, string path, string json)
    {
        using var content = new StringContent(json);
        using var answer = await http.PostAsync(path, content);
        return await answer.Content.ReadAsStringAsync();
    }
}
