using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Simulation.Checkers;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Planted;

/// <summary>Deliberate bugs in the rules that save a sync or a round trip. Each must be found by the check that is meant for it.</summary>
internal static class PlantedPipelineFaults
{
    private const string Majority = MajorityChecker.MajorityRule;

    /// <summary>All of them.</summary>
    public static IReadOnlyList<PlantedFault> All { get; } =
    [
        new("a leader counts its unsynced entries", "a leader's core is told to commit what one follower has acknowledged",
            Plan(3, static world => world.AfterTurn = CommitsWithOneFollower), 1) { Rule = Majority },
        new("a follower counts the leader's unsynced entries", "appends on their way say that their entries are on the leader's disk",
            Plan(3, Rewrites<RaftMessage.Append>(static (append, _) => append with { LeaderDurable = append.Entries.LastIndex })), 1) { Rule = Majority },
        new("a follower counts its own unsynced entries", "appends on their way give the leader's synced entries as committed",
            Plan(3, Rewrites<RaftMessage.Append>(static (append, _) => append with { Commit = Math.Max(append.Commit, append.LeaderDurable) })), 1)
        { Rule = Majority },
        new("a follower commits with the leader among five voters", "all appends on their way report the leader's synced entries",
            Plan(5, Rewrites<RaftMessage.Append>(static (append, leader) => append with { LeaderDurable = leader.Log.Stable })), 1) { Rule = Majority },
        new("a read misses a write that a follower has committed", "a leader answers its followers' reads at once with its own commit index",
            Plan(3, static world => world.Rewrite = AnswersReadsAtOnce), 2) { Rule = ReadChecker.Rule },
        new("a read joins a round that is in flight", "answers to reads on their way are also given for the next round",
            Plan(3, static world => world.Rewrite = AnswersNextRound), 2) { Rule = ReadChecker.Rule },
        new("a follower confirms a read with the leader among five voters", "a member that believes to lead answers its followers' reads at once",
            Plan(5, static world => world.Rewrite = AnswersReadsAtOnce, FaultKinds.Network | FaultKinds.Time), 379) { Rule = ReadChecker.Rule },
        new("the only voter ignores its learners", "clients' reads at a leader with learners and no other voter use its own state",
            ReadsOwnState(HasLearner), 5) { Rule = ReadChecker.Rule },
        new("the only voter reads before it has applied a removal", "clients' reads at a leader whose store still has another voter use its own state",
            ReadsOwnState(static members => members.Count > 1 && !HasLearner(members)), 19) { Rule = ReadChecker.Rule },
        new("a checkpoint is ahead of the log", "a journal that does not wait for entries that are committed already",
            Plan(3, static world => world.PlantedHocon = $"kv.persistence.journal.class = \"{typeof(SkipsWaitForCommitted).FullName}, Kv.Simulation\""), 9)
        { Rule = MajorityChecker.CheckpointRule },
        new("a member applies without limit ahead of its disk", "members whose limit is higher than the one that is checked",
            Plan(3, static world => world.PlantedHocon = "kv.raft.max-unsynced-bytes = 1GiB"), 7) { Rule = MajorityChecker.UnsyncedRule },
    ];

    private static SimPlan Plan(int members, Action<SimWorld> plant, FaultKinds faults = FaultKinds.None) =>
        SimPlan.Cluster with { Members = members, Faults = faults, Plant = plant };

    /// <summary>Reads at a leader that is the only voter do not wait for its store, if the members in that store meet a condition.</summary>
    private static SimPlan ReadsOwnState(Func<MemberSet, bool> when) => SimPlan.OneVoter with
    {
        Plant = world => world.ReadFrom = node =>
        {
            var root = node.PublishedState.Current;
            var isOnlyVoter = node.Status.Raft is { IsLeader: true, IsSoleVoter: true } view && root.AppliedTerm == view.Term;
            return isOnlyVoter && when(root.Members)
                ? Task.FromResult<Outcome<StoreRoot>>(root)
                : node.Reads.LinearizableAsync(CancellationToken.None).AsTask();
        },
    };

    private static bool HasLearner(MemberSet members) => members.All.Any(static member => member.IsLearner);

    /// <summary>Changes all messages of one kind. The function gets the message and the sender's core.</summary>
    private static Action<SimWorld> Rewrites<T>(Func<T, RaftCore, T> change)
        where T : RaftMessage =>
        world => world.Rewrite = (from, _, message) =>
            [message is PeerMessage.Consensus { Message: T sent } consensus && from.Raft is { } core
                ? consensus with { Message = change(sent, core) }
                : message];

    private static void CommitsWithOneFollower(SimProcess process)
    {
        if (process.Raft is { Role: Role.Leader } leader
            && leader.ConfState.Voters.Where(id => id != leader.Id).Max(id => leader.ProgressOf(id)?.Match) is { } match
            && leader.Log.Matches(match, leader.Term))
        {
            leader.Log.CommitTo(match);
        }
    }

    private static IEnumerable<PeerMessage> AnswersNextRound(SimProcess from, SimMachine to, PeerMessage message) =>
        message is PeerMessage.Consensus { Message: RaftMessage.ReadIndexReply reply } consensus
            ? [message, consensus with { Message = reply with { Context = reply.Context + 1 } }]
            : [message];

    private static IEnumerable<PeerMessage> AnswersReadsAtOnce(SimProcess from, SimMachine to, PeerMessage message)
    {
        var links = to.World.Links;
        if (message is PeerMessage.Consensus { Message: RaftMessage.ReadIndex read } consensus && from.Endpoint is { } endpoint
            && to.Process?.Raft is { Role: Role.Leader } leader && leader.Term == read.SenderTerm && leader.Log.Matches(leader.Log.Committed, leader.Term)
            && !links[from.Machine.Number, to.Number].IsCut && !links[to.Number, from.Machine.Number].IsCut)
        {
            var reply = new RaftMessage.ReadIndexReply(leader.Log.Committed, read.Context)
            {
                From = read.To,
                To = read.From,
                Term = leader.Term,
                Incarnation = read.ToIncarnation,
            };
            var forged = consensus with { Message = reply, From = consensus.To, To = consensus.From };
            from.Queue(() => endpoint.Tell(forged, Akka.Actor.ActorRefs.NoSender));
        }

        return [message];
    }
}
