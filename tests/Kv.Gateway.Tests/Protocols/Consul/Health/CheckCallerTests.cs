using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Consul.Health;
using Kv.Gateway.Tests.Services;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Health;

/// <summary>Runs health checks against a member and against the test's own listeners.</summary>
public sealed class CheckCallerTests(NodeHost node) : IClassFixture<NodeHost>, IDisposable
{
    private readonly CheckCaller _caller = new(CallableAddresses.Of(["127.0.0.2"], []), TimeProvider.System);
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public void Dispose()
    {
        _caller.Dispose();
        _listener.Dispose();
    }

    [Theory]
    [InlineData(CheckDefinition.HttpType, "http://{0}/health", "passing", "HTTP GET http://{0}/health: 200 OK Output: {{\"health\":\"true\"")]
    [InlineData(CheckDefinition.HttpType, "http://{0}/none", "critical", "HTTP GET http://{0}/none: 404 Not Found Output: 404 page not found")]
    [InlineData(CheckDefinition.TcpType, "{0}", "passing", "TCP connect {0}: Success")]
    [InlineData(CheckDefinition.TcpType, "nowhere", "critical", "nowhere: it must be host:port")]
    [InlineData(CheckDefinition.GrpcType, "{0}", "passing", "gRPC check {0}: success")]
    [InlineData(CheckDefinition.GrpcType, "{0}/none", "critical", "")]
    [InlineData(CheckDefinition.TcpType, "127.0.0.2:1", "critical", "127.0.0.2:1: 127.0.0.2 may not be called by checks")]
    public async Task An_answer_gives_a_status(string type, string target, string status, string output)
    {
        var result = await _caller.CallAsync(Check(type, Text(target)), default);
        Assert.Equal((status, false), (result.Status, result.IsLate));
        Assert.StartsWith(Text(output), result.Output, StringComparison.Ordinal);

        string Text(string format) => string.Format(null, format, node.Endpoint);
    }

    /// <summary>An allowed URL redirects to a forbidden address.</summary>
    [Fact]
    public async Task A_redirect_is_judged_like_the_first_address()
    {
        _listener.Start();
        var target = $"http://{_listener.LocalEndpoint}/";
        var calling = _caller.CallAsync(Check(CheckDefinition.HttpType, target), default);
        using (var client = await _listener.AcceptTcpClientAsync())
        {
            await client.GetStream()
                .WriteAsync(
                    Encoding.ASCII.GetBytes(
                        $"HTTP/1.1 302 Found\r\nLocation: http://127.0.0.2:{((IPEndPoint)_listener.LocalEndpoint).Port}/\r\nContent-Length: 0\r\n\r\n"));
            Assert.StartsWith($"{target}: 127.0.0.2 may not be called by checks", (await calling).Output, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task No_answer_in_time_is_critical()
    {
        _listener.Start();                                     // it never accepts
        var result = await _caller.CallAsync(
            Check(CheckDefinition.HttpType, $"http://{_listener.LocalEndpoint}/") with { Timeout = TimeSpan.FromMilliseconds(50) }, default);
        Assert.Equal(
            (CheckDefinition.Critical, true, $"http://{_listener.LocalEndpoint}/ did not answer within 50ms"), (result.Status, result.IsLate, result.Output));
    }

    private static CheckDefinition Check(string type, string target) => new("c", "c", type, Interval: TimeSpan.FromSeconds(1), Target: target);
}
