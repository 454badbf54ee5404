using Kv.Actors.Model;
using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <content>Members, and the delivery of their messages.</content>
public sealed partial class RollbackDetectorTests
{
    private static Node InitialNode(ulong id, bool needsAll = false) =>
        new(id, IncarnationRecord.First(new Incarnation(id * 100)) with { Doubt = IncarnationRecord.FirstStart }, needsAll);

    private static IncarnationRecord Incarnations(params ulong[] incarnations) =>
        IncarnationRecord.First(new Incarnation(1)) with { Incarnations = [.. incarnations] };

    private static IncarnationRecord Doubtful(ulong id) => IncarnationRecord.First(new Incarnation(id * 100)) with { Doubt = "it was copied" };

    /// <summary>Returns member 2, which has recorded a run of another member.</summary>
    private static Node WitnessOf(ulong member, ulong run)
    {
        var record = Incarnations(200);
        return Member(2, evidence: record with { Peers = record.Peers.Add(member, [run]) });
    }

    /// <summary>Delivers handshakes until none is left.</summary>
    /// <returns>How many there were.</returns>
    private static int ShakeHands(Node a, Node b)
    {
        a.Reachable[b.Core.Id] = b;
        b.Reachable[a.Core.Id] = a;
        var line = new Queue<RaftMessage>(a.Due(b.Core.Id));
        var count = 0;
        while (line.TryDequeue(out var next))
        {
            count++;
            if ((next.To == a.Core.Id ? a : b).Take(next) is { } answer)
            {
                line.Enqueue(answer);
            }
        }

        return count;
    }

    /// <summary>Makes a member leader by another's vote, with its first entry acknowledged.</summary>
    private static void Lead(Node leader, Node follower)
    {
        leader.Core.Campaign();
        for (var round = 0; round < 10; round++)
        {
            foreach (var (from, to) in ((Node, Node)[])[(leader, follower), (follower, leader)])
            {
                if (from.Core.HasReady)
                {
                    var ready = from.Core.TakeReady();
                    from.Core.Advance(ready);
                    foreach (var message in ready.Early.Concat(ready.Late).Where(message => message.To == to.Core.Id))
                    {
                        to.Core.Step(message);
                    }
                }
            }
        }

        Assert.Equal(Role.Leader, leader.Core.Role);
    }

    private static void Wait(Node node, int ticks)
    {
        for (var tick = 0; tick < ticks; tick++)
        {
            node.Peers.Tick();
        }
    }

    private static bool Votes(RaftCore core, ulong term, ulong lastIndex, ulong lastTerm = 3)
    {
        core.Step(new RaftMessage.VoteRequest(false, lastIndex, lastTerm, true, 0, 0) { From = 2 == core.Id ? 3UL : 2UL, To = core.Id, Term = term });
        var ready = core.TakeReady();
        core.Advance(ready);
        return ready.Late.OfType<RaftMessage.VoteReply>().Single().Granted;
    }

    private sealed class Node
    {
        public Node(ulong id, ulong last, ulong commit, ulong election, ulong term, IncarnationRecord evidence, ConfState conf)
        {
            Core = new RaftCore(new RaftConfig { Id = id, Incarnation = evidence.Current.Value }, new Prng(id));
            var meta = new SnapshotMeta(10, 2, conf) { Terms = new TermHistory([new(2, 1, 2)]) };
            var entries = Enumerable.Range(11, (int)last - 10)
                .Select(index =>
                    new Entry(3, (ulong)index, index == 11 ? EntryType.TermStart : EntryType.Normal, index == 11 ? TermHistory.ToData(election) : default));
            Core.Restore(meta, new HardState(term, 0, commit), new LogSlice([.. entries]));
            Core.Start();
            Core.ResumeCatchingUp(evidence.LeastLogForVote);
            Peers = new RollbackDetector(id, evidence, Grace);
            Settle();
        }

        public Node(ulong id, IncarnationRecord evidence, bool needsAllInitialMembers = false)
        {
            Core = new RaftCore(new RaftConfig { Id = id, Incarnation = evidence.Current.Value }, new Prng(id));
            Core.Bootstrap([.. _three.Voters.Select(static voter => (voter, default(ReadOnlyMemory<byte>)))]);
            Core.Start();
            Peers = new RollbackDetector(id, evidence, Grace) { NeedsAllInitialMembers = needsAllInitialMembers };
            Settle();
        }

        public RaftCore Core { get; }

        public RollbackDetector Peers { get; }

        /// <summary>The members with which it has exchanged handshakes.</summary>
        public Dictionary<ulong, Node> Reachable { get; } = [];

        /// <summary>Tries to end the doubt, and lets the reachable members store the fence if this member asks for that.</summary>
        public bool Resumes(out bool isLossy)
        {
            if (Peers.TryEndDoubt(Core, out isLossy))
            {
                return true;
            }

            foreach (var other in Reachable.Values.ToList())
            {
                ShakeHands(this, other);
                other.Peers.Saved(other.Peers.Record(other.Core));
                ShakeHands(this, other);
            }

            return Peers.TryEndDoubt(Core, out isLossy);
        }

        private void Settle()
        {
            while (Core.HasReady)
            {
                var ready = Core.TakeReady();
                Core.Advance(ready);
                Core.Applied(Core.Log.Committed);
            }
        }

        public IReadOnlyList<RaftMessage> Due(ulong other) => Peers.Due(Core, [other]);

        public RaftMessage? Take(RaftMessage message)
        {
            Peers.Handle(Core, (RaftMessage.Handshake)message, out var answer);
            return answer;
        }
    }
}
