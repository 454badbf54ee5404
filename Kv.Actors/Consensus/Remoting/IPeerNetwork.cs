using Kv.Actors.Membership;
using Kv.Actors.Replication;

namespace Kv.Actors.Remoting;

/// <summary>Opens and accepts byte streams between members. Supplied by the node's host, because this assembly has no sockets and no web server.</summary>
public interface IPeerNetwork : IAsyncDisposable
{
    /// <summary>The key that this member proves to its peers: <see cref="ClusterMember.Key"/>.</summary>
    internal string Key => ClusterMember.NoKey;

    /// <summary>Listens on the peer URLs of the settings, until this is disposed of.</summary>
    /// <param name="streams">Serves incoming streams.</param>
    /// <exception cref="IOException">An address cannot be bound; the message names it.</exception>
    Task ListenAsync(IPeerStreamServer streams);

    /// <summary>Opens a stream. Writes are sent at once, without a buffer and mostly on the writer's thread.</summary>
    /// <param name="url">A peer URL of the other member.</param>
    /// <param name="head">The stream header to send to that member.</param>
    /// <param name="cancel">Cancels the attempt.</param>
    /// <exception cref="IOException">The URL does not respond, or the member refuses the stream; the message says why.</exception>
    Task<Stream> ConnectAsync(string url, PeerStreamHead head, CancellationToken cancel);
}

/// <summary>Serves the streams that other members open.</summary>
public interface IPeerStreamServer
{
    /// <summary>The member's state; null before its node starts, and in a process without a member.</summary>
    internal MemberState? Member => null;

    /// <summary>Returns etcd's reason for refusing a stream; null when it is accepted.</summary>
    string? WhyNot(PeerStreamHead head);

    /// <summary>Reads a stream until it ends.</summary>
    /// <param name="head">The head of the stream.</param>
    /// <param name="stream">The stream; the caller closes it afterwards.</param>
    /// <param name="remote">Address and port that it comes from.</param>
    /// <param name="ended">Cancelled when the connection is lost or the network shuts down.</param>
    Task ServeAsync(PeerStreamHead head, Stream stream, string remote, CancellationToken ended);
}
