using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;

namespace Kv.Actors.Remoting;

/// <summary>Sends and receives <see cref="PeerMessage"/>s between members: <see cref="PeerTransport"/> in a process, a simulated network in tests.</summary>
public interface IPeerTransport
{
    /// <summary>Creates the connection to a member by its peer URLs, whether it can be reached or not.</summary>
    IPeerConnection Connect(ClusterMember member);

    /// <summary>Sets the actor system of the node; called once, before anything is sent.</summary>
    void Attach(ActorSystem system)
    {
    }

    /// <summary>Accepts only messages of this cluster and for this member from now on.</summary>
    /// <param name="self">This member.</param>
    /// <param name="incarnation">Number of this run of the process, by which others detect a second process with the same member id.</param>
    void Identify(ClusterId cluster, NodeId self, Incarnation incarnation)
    {
    }

    /// <summary>Delivers incoming messages to this actor from now on.</summary>
    void DeliverTo(IActorRef endpoint);
}
