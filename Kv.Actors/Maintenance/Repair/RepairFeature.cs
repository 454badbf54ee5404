using Akka.Actor;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Requests;

namespace Kv.Actors.Repair;

/// <summary>Replaces members that have lost their data, and keeps the cluster at its configured size (<c>kv.cluster.manage</c>).</summary>
internal sealed class RepairFeature(RunningCore node) : NodeFeature
{
    private SurplusRemoval? _removal;

    /// <inheritdoc/>
    public override void Start()
    {
        var (setup, settings, membership) = (node.Setup, node.Setup.Settings, node.Membership);
        if (setup.Identity.Rejoined)
        {
            node.TopLevel.Start(ActorProps.Of(() => new RejoinedMemberActor(membership, setup)), "rejoined");
        }

        if (!settings.ManagesMembers)
        {
            return;
        }

        node.TopLevel.Start(ActorProps.Of(() => new DivergedMemberActor(setup)), "differing-member");
        var size = new ClusterSize(settings.Size, setup.Host, node.Logger(nameof(ClusterSize)));
        var admission = new MemberAdmission(settings, setup.Member, size, membership, Replace, setup.AskLeader(node.Actors), setup.Shared.Clock)
        {
            Replicas = new ReplicaRegistration(setup, node.Actors),
        };
        admission.ServeTo(setup.Handlers);
        if (settings.Size.IsGiven)
        {
            var removal = _removal = new SurplusRemoval(setup, size, membership, node.Transfer, node.Actors.Peers, node.Logger(nameof(SurplusRemoval)));
            var actor = node.TopLevel.Start(ActorProps.Of(() => new SurplusRemovalActor(removal)), "surplus-members");
            SurplusRemovalActor.ServeTo(setup.Handlers, actor, settings.Size);
        }
    }

    /// <summary>Leaves the cluster if this member's StatefulSet has been scaled down.</summary>
    public override Task StopAsync() => _removal is not null && !node.Setup.Ended.Task.IsCompleted ? _removal.LeaveAsync() : Task.CompletedTask;

    private void Replace(NodeId lost, ClusterMember learner) =>
        node.Actors.Raft.Tell(new RaftCommand.Replace(lost, learner, node.Membership.AdditionOf(learner).MaxLearners), ActorRefs.NoSender);
}
