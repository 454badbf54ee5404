using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Starts HTTP servers that take a member's place at its peer URL.</summary>
internal static class StubPeer
{
    /// <summary>Answers as the peer port of etcd 3.4 to 3.6 does, with and without a leader.</summary>
    public static Task<WebApplication> StartEtcdAsync(int port) => StartAsync(port, static context =>
    {
        if (context.Request.Path == "/version")
        {
            return context.Response.WriteAsync("""{"etcdserver":"3.4.23","etcdcluster":"not_decided"}""");
        }

        context.Response.StatusCode = context.Request.Path == "/raft" ? StatusCodes.Status405MethodNotAllowed : StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    });

    public static async Task<WebApplication> StartAsync(int port, RequestDelegate answer)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        var server = builder.Build();
        server.Run(answer);
        await server.StartAsync();
        return server;
    }
}
