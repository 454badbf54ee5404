using System.Net;
using Kv.Testing.Processes;

namespace Kv.Load.Servers;

/// <summary>A member's addresses for peers, and the speed of its disk.</summary>
/// <param name="Peer">The address on which it listens for peers.</param>
internal sealed record MemberSite(IPEndPoint Peer)
{
    /// <summary>The address that peers call: a proxy's, or the member's own.</summary>
    public IPEndPoint Advertised { get; init; } = Peer;

    /// <summary>Delays its syncs; null leaves them as fast as the disk is.</summary>
    public SlowSyncs? Syncs { get; init; }
}
