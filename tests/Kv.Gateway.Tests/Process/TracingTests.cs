using System.Text;
using System.Threading.Channels;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Xunit;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests that a collector gets the traces that were asked for.</summary>
[SystemTier(Suite.Operations)]
public sealed class TracingTests
{
    private const string Export = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

    [Fact]
    public async Task A_collector_gets_a_span_of_a_call_whose_client_is_traced()
    {
        var exports = Channel.CreateUnbounded<byte[]>();
        var port = FreePorts.Next();
        await using var collector = Collector(port, exports.Writer);
        await collector.StartAsync(TestContext.Current.CancellationToken);
        await using var server = await KvServer.StartAsync(
            "--experimental-enable-distributed-tracing", $"--distributed-tracing-address=127.0.0.1:{port}",
            "--distributed-tracing-service-name=our-store", "--distributed-tracing-instance-id=m1");

        using var channel = GrpcChannel.ForAddress(server.Url);
        var kv = new Api.KV.KVClient(channel);
        await kv.PutAsync(new PutRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("untraced") });           // a rate of 0 leaves it to clients
        const string trace = "0af7651916cd43dd8448eb211c80319c";
        await kv.RangeAsync(
            new RangeRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("k") }, new Metadata { { "traceparent", $"00-{trace}-b7ad6b7169203331-01" } });
        await server.TerminateAsync();                         // the last ones are sent at the end

        var sent = await exports.Reader.ReadAsync(TestContext.Current.CancellationToken);
        var text = Encoding.Latin1.GetString(sent);
        Assert.All(["our-store", "m1", "etcdserverpb.KV/Range", "rpc.grpc.status_code"], name => Assert.Contains(name, text, StringComparison.Ordinal));
        Assert.True(sent.AsSpan().IndexOf(Convert.FromHexString(trace)) > 0, "the span is not the client's child");
        Assert.DoesNotContain("KV/Put", text, StringComparison.Ordinal);
        Assert.False(exports.Reader.TryRead(out _));
    }

    private static WebApplication Collector(int port, ChannelWriter<byte[]> exports)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenLocalhost(port, static listen => listen.Protocols = HttpProtocols.Http2));
        var app = builder.Build();
        app.MapPost(Export, async context =>
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body);
            exports.TryWrite(body.ToArray());
            context.Response.ContentType = "application/grpc";
            await context.Response.Body.WriteAsync(new byte[5]);           // an empty message
            context.Response.AppendTrailer("grpc-status", "0");
        });
        return app;
    }
}
