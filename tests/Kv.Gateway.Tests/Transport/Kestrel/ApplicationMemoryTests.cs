using System.Net;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Http2;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Kv.Gateway.Tests.Kestrel;

/// <summary>Tests the memory of clients on a listener that an application owns.</summary>
public sealed class ApplicationMemoryTests
{
    [Fact]
    public async Task A_request_is_behind_if_an_earlier_one_of_its_connection_holds_the_memory()
    {
        const int Limit = 1_000_000;
        var all = new FakeResponseMemory(static () => Limit);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0, static listen => listen.Protocols = HttpProtocols.Http2));
        await using var app = builder.Build();
        app.Run(http =>
        {
            ClientMemory.AddTo(http.Features, all, TimeProvider.System);
            var memory = http.Features.GetRequiredFeature<ClientMemory>();
            var state = memory.IsBehind ? "behind" : "served";
            memory.Hold(Limit);
            return http.Response.WriteAsync(state);
        });
        await app.StartAsync();

        var url = new Uri(app.Urls.Single());
        using var first = Connect();
        using var second = Connect();
        Assert.Equal("served", await first.GetStringAsync(url));
        Assert.Equal("behind", await first.GetStringAsync(url));
        Assert.Equal("served", await second.GetStringAsync(url));
    }

    private static HttpClient Connect() =>
        new() { DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
}
