using System.Collections.Concurrent;
using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;

namespace Kv.Actors.Tests.Node;

/// <summary>Carries messages between nodes of this process, as bytes; links can be cut one way.</summary>
internal sealed class FakeNetwork
{
    private readonly ConcurrentDictionary<string, IActorRef> _endpoints = new();
    private readonly ConcurrentDictionary<(string From, string To), bool> _cut = new();

    /// <summary>Called for every message; false drops it.</summary>
    public Func<PeerMessage, bool> Passes { get; set; } = static _ => true;

    /// <summary>Called for every message; false drops it and tells the sender, as a stream that is down does.</summary>
    public Func<PeerMessage, bool> Accepts { get; set; } = static _ => true;

    /// <summary>Called for every message; may change it.</summary>
    public Func<PeerMessage, PeerMessage> Rewrite { get; set; } = static message => message;

    /// <summary>Called when a node starts to listen, including for its queries to the others before it starts.</summary>
    public Action Attached { get; set; } = static () => { };

    /// <summary>The outgoing transport of the node at a URL.</summary>
    public IPeerTransport From(string url) => new Transport(this, url);

    /// <summary>Disconnects a node.</summary>
    public void Detach(string url) => _endpoints.TryRemove(url, out _);

    /// <summary>Cuts a node off from all others, or reconnects it.</summary>
    public void Isolate(string url, IEnumerable<string> others, bool cut)
    {
        foreach (var other in others)
        {
            _cut[(url, other)] = _cut[(other, url)] = cut;
        }
    }

    /// <summary>Whether the link from one URL to another is cut.</summary>
    public bool IsCut(string from, string to) => _cut.GetValueOrDefault((from, to));

    private sealed class Transport(FakeNetwork network, string from) : IPeerTransport
    {
        public void DeliverTo(IActorRef endpoint)
        {
            network._endpoints[from] = endpoint;
            network.Attached();
        }

        public IPeerConnection Connect(ClusterMember member) => new Link(network, from, member.PeerUrls[0]);
    }

    private sealed class Link(FakeNetwork network, string from, string to) : IPeerConnection
    {
        public bool TrySend(PeerMessage sent)
        {
            if (!network.Accepts(sent))
            {
                return false;
            }

            if (network._endpoints.TryGetValue(to, out var endpoint) && !network.IsCut(from, to) && network.Passes(sent))
            {
                endpoint.Tell(PeerWire.Decode(PeerWire.Encode(network.Rewrite(sent))), ActorRefs.NoSender);
            }

            return true;
        }

        public void Flush()
        {
        }

        public void Reset()
        {
        }

        public void Close()
        {
        }
    }
}
