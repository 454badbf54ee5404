using Kv.Actors.Metrics;
using Kv.Gateway.Config;

namespace Kv.Gateway;

/// <summary>The inputs of a <see cref="MemberHost"/>.</summary>
/// <param name="Node">Receives the node when it has started.</param>
/// <param name="Logs">Creates the loggers of the gateway, the peer network and the takeover.</param>
/// <param name="Log">Receives the lines about the stages of the start and the stop.</param>
internal sealed record MemberSetup(KvServerOptions Options, NodeHandle Node, NodeMetrics Metrics, ILoggerProvider Logs, ILogger Log)
{
    /// <summary>
    /// Whether the member runs inside an application. The application's actors start next and need a working store, so an embedded member
    /// waits until it is published and opens no listener before that. It never takes over from an etcd cluster.
    /// </summary>
    public bool IsEmbedded { get; init; }

    /// <summary>The gateway of a member that an application's web server serves; null builds the member's own server.</summary>
    public IClientGateway? Gateway { get; init; }
}
