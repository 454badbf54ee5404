using Kv.Actors.Metrics;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Tests.Config;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Gateway.Tests;

public sealed class ProtocolListTests
{
    /// <summary>The handle has no node, so a protocol that used it while the server is built would throw.</summary>
    [Theory]
    [InlineData("", "StatusProtocol DisabledV2Protocol EtcdProtocol UndoProtocol TenantProtocol DiagnosisProtocol UiProtocol")]
    [InlineData("--enable-ui=false", "StatusProtocol DisabledV2Protocol EtcdProtocol UndoProtocol TenantProtocol DiagnosisProtocol")]
    [InlineData(
        "--enable-v2 --enable-consul", "StatusProtocol V2Protocol EtcdProtocol UndoProtocol TenantProtocol DiagnosisProtocol UiProtocol ConsulProtocol")]
    public async Task Only_enabled_protocols_are_created_and_none_needs_the_node_yet(string flags, string expected)
    {
        await using var protocols = Create(flags);
        Assert.NotNull(protocols.CreatePipeline());
        Assert.Equal(expected, string.Join(' ', protocols.All.Select(static protocol => protocol.GetType().Name)));
    }

    [Fact]
    public async Task Protocols_bring_their_own_listeners()
    {
        await using var protocols = Create("--enable-consul --listen-consul-urls=http://127.0.0.1:8501 --listen-metrics-urls=http://127.0.0.1:2381");
        Assert.Equal(
            [(ListenerRole.Metrics, 2381), (ListenerRole.Http, 8501)],
            protocols.Listeners.Select(static listener => (listener.Role, listener.Urls.Single().Port)));
    }

    private static ProtocolList Create(string flags) => new(new ProtocolContext(
        Configured.Options(flags), new NodeHandle().Get, new NodeMetrics(new MetricsRegistry()), NullLoggerFactory.Instance, NullLogger.Instance,
        CancellationToken.None));
}
