using System.Net;
using Kv.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Sends the frames of <see cref="ProtocolRules"/> to Kestrel's own HTTP/2, as a second opinion on what the RFCs ask for.</summary>
public sealed class KestrelRulesTests(KestrelRulesTests.Host kestrel) : IClassFixture<KestrelRulesTests.Host>
{
    /// <summary>
    /// Kestrel treats a client's GOAWAY as the end of the connection. It only forbids the server to start further streams (RFC 9113, section 6.8), so
    /// this server continues the calls.
    /// </summary>
    private const string FarewellRule = "6.8: GOAWAY";

    /// <summary>
    /// Rules for which Kestrel ends the connection where the RFC asks to end the stream, with the same code. RFC 9113, section 5.4, permits both;
    /// this server continues the other calls.
    /// </summary>
    private static readonly HashSet<string> _endsConnection =
    [
        "5.1: DATA behind the end of a request", "5.1: HEADERS behind the end of a request", "5.1: DATA behind the client's reset",
        "5.1: DATA and trailers that crossed the server's reset",
        "6.3: a short PRIORITY", "6.9: a stream's window grows by nothing", "8.1: trailers that are not the end",
        "8.1: pseudo-header fields in trailers", "8.2.1: upper case in trailers",
        "8.2.1: upper case", "8.2.1: a line break in a value", "8.2.1: a zero in a value",
        "8.2.2: a field of HTTP/1.1's connections", "8.3: an unknown pseudo-header field",
        "8.3: a response's pseudo-header field", "8.3: a pseudo-header field behind others", "8.3.1: two methods",
        "6.3: a stream that depends on itself", "6.3: a new stream that depends on itself",
        "8.3.1: two paths", "8.3.1: two schemes", "8.3.1: two authorities",
    ];

    /// <summary>Rules on which Kestrel differs, with its response and the RFC's text.</summary>
    private static readonly Dictionary<string, string> _otherwise = new()
    {
        ["5.1: WINDOW_UPDATE, PRIORITY and RST_STREAM behind the client's reset"] = "reset 1 5",       // either may be: such frames "MAY" be errors
        ["5.1.1: a number that was passed over"] = "goaway 5",         // "a connection error of type PROTOCOL_ERROR"
        ["6.1: padding without a length"] = "goaway 6",                // too much padding (6.1) and too short a frame (4.2) at once
        ["8.2.1: a blank in a name"] = "",                             // "MUST NOT contain characters in the ranges 0x00-0x20", and such a message is malformed
        ["8.2.1: a colon in a name"] = "",                             // "MUST NOT include a colon"
        ["8.2.1: no name"] = "goaway 9",                               // HPACK has nothing against it; it is the message that is malformed
        ["5.1: a number of more bytes than it needs"] = "goaway 9",    // RFC 7541 limits length and value, and these are small
        ["6.1: field 0"] = "goaway 2",                                 // "MUST be treated as a decoding error"
    };

    public static TheoryData<string> Rules => new(ProtocolRules.All.Keys);

    [Theory]
    [MemberData(nameof(Rules))]
    [OnlyOn(Systems.Unix)]                                     // Windows drops an unread GOAWAY when the connection is reset
    public async Task Kestrel_agrees_or_the_difference_is_known(string rule)
    {
        var (ended, sent) = ProtocolRules.All[rule];
        var expected = _endsConnection.Contains(rule)
            ? ended.Replace("reset 1", "goaway", StringComparison.Ordinal)
            : _otherwise.GetValueOrDefault(rule, ended);
        using var connection = await ConnectAsync(kestrel.Endpoint);
        Assert.Equal(expected, await connection.SendAsync(sent));
        if (!expected.StartsWith("goaway", StringComparison.Ordinal) && rule != FarewellRule)
        {
            Assert.Equal("200 0", await connection.CallAsync(ProtocolRules.Range, leastStream: 7));
        }
    }

    /// <summary>Kestrel with two calls: one that stays open, and one that is answered.</summary>
    public sealed class Host : IAsyncLifetime
    {
        private WebApplication? _app;

        /// <summary>HOST:PORT.</summary>
        public string Endpoint { get; private set; } = "";

        public async ValueTask InitializeAsync()
        {
            var builder = WebApplication.CreateSlimBuilder();
            builder.Logging.ClearProviders();
            builder.WebHost.ConfigureKestrel(static options => options.Listen(IPAddress.Loopback, 0, static listen => listen.Protocols = HttpProtocols.Http2));
            _app = builder.Build();
            _app.Run(static async http =>
            {
                if (http.Request.Path.Value!.EndsWith("Watch", StringComparison.Ordinal))
                {
                    await Task.Delay(Timeout.Infinite, http.RequestAborted);
                }

                await http.Request.Body.CopyToAsync(Stream.Null, http.RequestAborted);
                http.Response.AppendTrailer("grpc-status", "0");
            });
            await _app.StartAsync();
            Endpoint = new Uri(_app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single()).Authority;
        }

        public async ValueTask DisposeAsync()
        {
            using var now = new CancellationTokenSource();
            await now.CancelAsync();
            await _app!.StopAsync(now.Token);
            await _app.DisposeAsync();
        }
    }
}
