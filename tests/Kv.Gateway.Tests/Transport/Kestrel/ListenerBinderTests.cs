using System.Net.Security;
using System.Net.Sockets;
using Kv.Actors.Model;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Tests.Config;
using Kv.Gateway.Tests.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Gateway.Tests.Kestrel;

public sealed class ListenerBinderTests
{
    /// <summary>The bytes are neither HTTP/1.1 nor HTTP/2, and the server speaks first.</summary>
    [Theory]
    [InlineData("http")]
    [InlineData("https")]
    public async Task A_tcp_listener_hands_its_protocol_the_byte_stream(string scheme)
    {
        using var certificates = new Certificates();
        var (cert, key) = certificates.Make("server", "127.0.0.1");
        var port = FreePorts.Next();
        var url = $"{scheme}://127.0.0.1:{port}";
        var options = Configured.Options($"--listen-client-urls={url} --advertise-client-urls={url} --cert-file={cert} --key-file={key}");
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        var account = new MemoryAccount(new MemoryBudget(1 << 30), new ClientLimits());
        var responses = new FakeResponseMemory(static () => 1024);
        var limit = new ConnectionLimit(() => account, responses, NullLogger.Instance, TimeProvider.System);
        builder.WebHost.ConfigureKestrel(kestrel =>
            new ListenerBinder(kestrel, ClientTls.Open(options, NullLogger.Instance), responses, limit, static next => next)
                .Add(Listener.Tcp("kv.echo.enabled", options.ListenClientUrls, GreetAndEchoAsync)));
        await using var server = builder.Build();
        using var patience = new CancellationTokenSource(ServiceHost.Patience);
        await server.StartAsync(patience.Token);

        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", port, patience.Token);
        await using var secure = new SslStream(client.GetStream());
        if (scheme == "https")
        {
            var tls = certificates.ForClient(null);
            tls.TargetHost = "127.0.0.1";
            await secure.AuthenticateAsClientAsync(tls, patience.Token);
        }

        Stream stream = scheme == "https" ? secure : client.GetStream();
        var received = new byte[4];
        await stream.ReadExactlyAsync(received.AsMemory(0, 1), patience.Token);
        await stream.WriteAsync(new byte[] { 0, 1, 255 }, patience.Token);
        await stream.ReadExactlyAsync(received.AsMemory(1), patience.Token);
        Assert.Equal([42, 0, 1, 255], received);
    }

    private static async Task GreetAndEchoAsync(ConnectionContext connection)
    {
        await connection.Transport.Output.WriteAsync(new byte[] { 42 });
        await connection.Transport.Input.CopyToAsync(connection.Transport.Output);
    }
}
