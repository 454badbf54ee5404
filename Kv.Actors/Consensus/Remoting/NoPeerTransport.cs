using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Peers;

namespace Kv.Actors.Remoting;

/// <summary>A transport without connections, for a node that serves no peers.</summary>
internal sealed class NoPeerTransport : IPeerTransport
{
    /// <inheritdoc/>
    public IPeerConnection Connect(ClusterMember member) => NoPeerConnection.Instance;

    /// <inheritdoc/>
    public void DeliverTo(IActorRef endpoint)
    {
    }
}

/// <summary>Drops every message.</summary>
internal sealed class NoPeerConnection : IPeerConnection
{
    public static readonly NoPeerConnection Instance = new();

    /// <inheritdoc/>
    public bool TrySend(PeerMessage message) => false;

    /// <inheritdoc/>
    public void Flush()
    {
    }

    /// <inheritdoc/>
    public void Reset()
    {
    }

    /// <inheritdoc/>
    public void Close()
    {
    }
}
