using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.Remoting;
using Kv.Simulation.Faults;

namespace Kv.Simulation.Machines;

/// <summary>A process's connections to other members: messages are encoded, carried by the world's links, and decoded.</summary>
internal sealed class SimPeerTransport(SimProcess process) : IPeerTransport
{
    /// <summary>Notifies all other machines that a machine's process has ended, after its last messages. A cut link drops the notification.</summary>
    public static void TellOthersOfEnd(SimMachine machine, NodeId member, ulong incarnation)
    {
        foreach (var other in machine.World.Machines.Where(other => other != machine))
        {
            machine.World.Links.Send(machine.Number, other.Number, 0, () =>
            {
                if (other.Process is { } process && process.Heard.Ended(member, incarnation))
                {
                    Tell(other, () => new PeerCommand.Disconnected(member));
                }
            });
        }
    }

    /// <inheritdoc/>
    public void Identify(ClusterId cluster, NodeId self, Incarnation incarnation) => (process.Self, process.Incarnation) = (self, incarnation.Value);

    private static void Tell(SimMachine to, Func<object> message)
    {
        if (to.Process is { Endpoint: { } endpoint } process)
        {
            process.Queue(() => endpoint.Tell(message(), ActorRefs.NoSender));
        }
    }

    /// <inheritdoc/>
    public IPeerConnection Connect(ClusterMember member)
    {
        ArgumentNullException.ThrowIfNull(member);
        foreach (var machine in process.Machine.World.Machines)
        {
            if (member.PeerUrls.Contains(machine.Url))
            {
                return new Connection(process, machine);
            }
        }

        return new Connection(process, null);
    }

    /// <inheritdoc/>
    public void Attach(ActorSystem system)
    {
        process.Actors = (ExtendedActorSystem)system;
        if (process.Machine.World.Setup.LogLevel != "OFF")
        {
            SimLogActor.Attach(process.Actors);
        }
    }

    /// <inheritdoc/>
    public void DeliverTo(IActorRef endpoint) => process.Endpoint = endpoint;

    /// <param name="from">Who sends.</param>
    /// <param name="to">The destination; null for a URL that no machine has.</param>
    private sealed class Connection(SimProcess from, SimMachine? to) : IPeerConnection
    {
        public bool TrySend(PeerMessage message)
        {
            if (from.IsGone || to is null)
            {
                return false;
            }

            var world = from.Machine.World;
            if (message is PeerMessage.Consensus consensus && from.Machine.Original is null)
            {
                world.Checker?.Sent(consensus.Message, from.Raft);
                if (consensus.Message is RaftMessage.Append { Entries.Count: > 0 } or RaftMessage.AppendAccepted)
                {
                    world.Reached(from.Machine, consensus.Message is RaftMessage.Append ? WriteStage.EntrySent : WriteStage.EntryAcknowledged);
                }
            }

            foreach (var sent in world.Rewrite(from, to, message))
            {
                var bytes = PeerWire.Encode(sent);
                world.Fingerprint.Add(bytes);
                world.Links.Send(from.Machine.Number, to.Number, bytes.Length, () =>
                {
                    if (Hears(sent))
                    {
                        Tell(to, () => PeerWire.Decode(bytes));
                    }
                });
            }

            return true;
        }

        /// <summary>Whether the receiver accepts this process and not another process of the same member. If not, this process is notified.</summary>
        private bool Hears(PeerMessage sent)
        {
            var (member, now) = (sent.From, new MonotonicTime(from.Machine.World.Timeline.Now * 100));
            if (member.Value == 0 || from.IsGone || to!.Process is not { } receiver)
            {
                return true;                                   // a dead process opens no stream, but its messages in flight may arrive
            }

            if (sent.To.Value == 0)
            {
                return true;                                   // a member list: PeerTransport sends it on a stream that names no sender
            }

            if (receiver.Self.Value != 0 && sent.To != receiver.Self)
            {
                return true;                                   // addressed to a previous member: refused from any sender
            }

            if (receiver.Heard.Instead(member, from.Incarnation, now) is not { } other)
            {
                receiver.Heard.Spoke(member, from.Incarnation, from.Machine.Url, now);
                if (HeardProcesses.ShowsDoubt(sent) is { } isInDoubt)
                {
                    receiver.Heard.Doubts(member, from.Incarnation, isInDoubt);
                }

                return true;
            }

            from.Machine.World.Links.Send(
                to.Number, from.Machine.Number, 0,
                () => from.Queue(() => from.Endpoint?.Tell(new PeerCommand.Refused(receiver.Self, other), ActorRefs.NoSender)));
            return false;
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
