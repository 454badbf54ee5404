using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Sends the frames of <see cref="ProtocolRules"/> to this server.</summary>
public sealed class ProtocolRulesTests(NodeHost node) : IClassFixture<NodeHost>
{
    private const byte Headers = 1, Settings = 4, Ping = 6, GoAway = 7;

    public static TheoryData<string> Rules => new(ProtocolRules.All.Keys);

    [Theory]
    [MemberData(nameof(Rules))]
    [OnlyOn(Systems.Unix)]                                     // Windows drops an unread GOAWAY when the connection is reset
    public async Task A_violation_ends_only_the_stream_or_connection_that_it_affects(string rule)
    {
        var (ended, sent) = ProtocolRules.All[rule];
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(ended, await connection.SendAsync(sent));
        if (ended.StartsWith("goaway", StringComparison.Ordinal))
        {
            Assert.True(await connection.IsClosedAsync());
        }
        else
        {
            Assert.Equal("200 0", await connection.CallAsync(ProtocolRules.Range, leastStream: 7));
        }
    }

    /// <summary>RFC 9113, section 3.4: input that only starts like the preface is not HTTP/2.</summary>
    [Fact]
    public async Task A_wrong_preface_ends_the_connection()
    {
        using var connection = await ConnectAsync(node.Endpoint, first: "PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n"u8.ToArray());
        Assert.Equal(GoAway, (await connection.ReadHeadAsync()).Type);
        Assert.True(await connection.IsClosedAsync());
    }

    /// <summary>RFC 9113, section 3.4.</summary>
    [Fact]
    [OnlyOn(Systems.Unix)]                                     // Windows drops an unread GOAWAY when the connection is reset
    public async Task A_connection_that_does_not_begin_with_settings_is_ended()
    {
        using var connection = await ConnectAsync(node.Endpoint, first: [.. Http2Connection.Preface, .. Frame(Headers, 4, 1, ProtocolRules.Range)]);
        Assert.Equal("goaway 1", await connection.SendAsync([]));
        Assert.True(await connection.IsClosedAsync());
    }

    /// <summary>
    /// RFC 9113, sections 3.4, 6.5.3 and 6.7: the server's first frame is SETTINGS, it acknowledges the client's, and answers a ping with its bytes.
    /// </summary>
    [Fact]
    public async Task Settings_are_acknowledged_and_pings_answered()
    {
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(Settings, (await connection.ReadHeadAsync()).Type);
        await connection.WriteAsync([.. Frame(Settings, 0, 0, [0, 4, 0, 0, 0, 1]), .. Frame(Ping, 0, 0, [1, 2, 3, 4, 5, 6, 7, 8])]);
        var acknowledged = 0;
        byte[]? answer = null;
        while (answer is null)
        {
            var (type, flags, _, payload) = await connection.ReadAsync();
            acknowledged += type == Settings && flags == 1 ? 1 : 0;
            answer = type == Ping ? payload : null;
        }

        Assert.Equal(2, acknowledged);
        Assert.Equal([1, 2, 3, 4, 5, 6, 7, 8], answer);
    }

    /// <summary>RFC 9113, section 5.1.2.</summary>
    [Fact]
    public async Task A_stream_beyond_the_limit_is_refused_and_may_be_tried_again()
    {
        await using var host = await ServiceHost.StartAsync(static _ => { }, maxStreams: 0);
        using var connection = await ConnectAsync(host.Endpoint);
        Assert.Equal("reset 7", await connection.CallAsync(ProtocolRules.Range));
    }
}
