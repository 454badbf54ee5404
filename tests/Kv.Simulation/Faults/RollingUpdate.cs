using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Keeps a cluster in data format 1, and later restarts its members one by one, so that they migrate while faults occur.</summary>
/// <remarks>
/// The members run today's code. Until a member's update, its Raft messages look like those of release 0.1.0: they have no lineage, and a forwarded
/// proposal publishes data version 2.
/// </remarks>
internal sealed class RollingUpdate(SimWorld world, Prng random, Action<string, int> count)
{
    private readonly HashSet<SimMachine> _updated = [];

    /// <summary>Returns a message as its sender's release would send it.</summary>
    public IEnumerable<PeerMessage> Rewrite(SimProcess from, SimMachine to, PeerMessage message)
    {
        if (_updated.Contains(from.Machine) || message is not PeerMessage.Consensus consensus)
        {
            return [message];
        }

        if (consensus.Message is RaftMessage.Propose propose)
        {
            message = consensus with { Message = propose with { Entries = [.. propose.Entries.SelectMany(WithOldVersion)] } };
        }

        return [message.Lineage == Lineage.Empty.Tag ? message with { Lineage = Lineage.None.Tag } : message];
    }

    /// <summary>Schedules the update of each machine for the second and third quarter of the faults.</summary>
    public void Begin()
    {
        foreach (var machine in world.Machines)
        {
            world.Timeline.After(world.Setup.Plan.FaultTime * (0.25 + (random.NextDouble() / 2)), () =>
            {
                count("update", machine.Number);
                _updated.Add(machine);
                machine.Stop();
            });
        }
    }

    /// <summary>The original entry stays, because its proposer waits for exactly these bytes. It raises the version only if no other member is old.</summary>
    private static IEnumerable<Entry> WithOldVersion(Entry entry)
    {
        if (entry.IsConfChange || InternalRaftRequest.Parser.ParseFrom(entry.Data.Span) is not { MemberAttributes: { } attributes } request)
        {
            return [entry];
        }

        attributes.DataVersion = DataVersion.HasSegments - 1;
        return [entry, new Entry(entry.Term, entry.Index, entry.Type, request.ToByteArray())];
    }
}
