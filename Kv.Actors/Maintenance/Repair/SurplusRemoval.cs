using System.Text;
using Akka.Actor;
using Akka.Event;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Requests;

namespace Kv.Actors.Repair;

/// <summary>On the leader, removes surplus members one at a time while a healthy majority remains. A surplus leader first transfers leadership.</summary>
/// <param name="size">The desired members.</param>
/// <param name="membership">Removes members.</param>
/// <param name="transfer">Hands leadership over.</param>
/// <param name="peers">Calls the other members.</param>
/// <param name="log">Gets a line for each removal, and one when it has to wait.</param>
internal sealed class SurplusRemoval(
    NodeSetup setup, ClusterSize size, MembershipService membership, LeaderTransfer transfer, IActorRef peers, ILoggingAdapter log)
{
    private static readonly TimeSpan _askAgain = TimeSpan.FromMilliseconds(500), _sizeAge = TimeSpan.FromSeconds(1);

    private readonly MonotonicTime _started = MonotonicTime.Now(setup.Shared.Clock);
    private string _lastWarning = "";

    /// <summary>Takes the next step, if this member leads.</summary>
    /// <param name="maxAge">Maximum age of a cached answer about the StatefulSet.</param>
    /// <returns>Whether a member was removed, so that the next step can follow at once.</returns>
    public async Task<bool> StepAsync(TimeSpan maxAge)
    {
        var member = setup.Member;
        if (!member.Status.Raft.IsLeader || await size.ReadAsync(maxAge).ConfigureAwait(false) is not { } wanted)
        {
            return false;
        }

        var members = member.PublishedState.Current.Members;
        var surplus = SurplusMembers.Find(members, wanted, SilentFor);
        var health = membership.Rules();
        if (surplus.FirstOrDefault(each => health.MayLeave(each.Id) == KvError.None) is not { } next)
        {
            WarnOnce(surplus.IsEmpty ? "" : "the cluster has surplus members: one is removed as soon as the others are a healthy majority");
            return false;
        }

        if (!wanted.HasNames && await FindOtherSizeAsync(members).ConfigureAwait(false) is { } other)
        {
            WarnOnce($"the cluster has more members than this member's kv.cluster.size, {setup.Settings.Size}: "
                + $"one is removed as soon as all members have the same setting: {other}");
            return false;
        }

        if (next.Id == member.Status.Self)
        {
            var staying = members.All.Where(each => !each.IsLearner && !surplus.Contains(each)).Select(static each => each.Id);
            if (member.Connected.LongestConnected(staying) is { } successor)
            {
                log.Info("this member is surplus and hands over leadership before it leaves: to member {0}", successor);
                await transfer.TransferAsync(successor, CancellationToken.None).ConfigureAwait(false);
            }

            return false;                                      // the next leader removes it
        }

        log.Info(
            "removing a surplus member: {0} ({1}): the cluster should have {2} members and has {3}",
            next.Id, WantedMembers.NameOf(next), wanted.Count, members.WithoutReplicas.Count());
        _lastWarning = "";
        return (await membership.RemoveSurplusAsync(next.Id).ConfigureAwait(false)).Ok;
    }

    /// <summary>Leaves the cluster before the process exits if the StatefulSet no longer includes this member. Does nothing for any other stop.</summary>
    /// <returns>Completes when the member is removed or may stay. If Kubernetes kills the process first, the leader removes the member later.</returns>
    public async Task LeaveAsync()
    {
        if (setup.Member.Status.Raft.IsReplica)
        {
            return;
        }

        if (!size.HasNames || await size.ReadAsync(TimeSpan.Zero).ConfigureAwait(false) is not { } wanted || !wanted.IsSurplus(setup.Settings.Name))
        {
            return;
        }

        log.Info("this member leaves the cluster before it stops: {0} has {1} members", setup.Settings.Size, wanted.Count);
        while (!setup.Ended.Task.IsCompleted && !IsOnlyMember())
        {
            _ = Ask(default);
            await Task.WhenAny(setup.Ended.Task, Task.Delay(_askAgain, setup.Shared.Clock)).ConfigureAwait(false);
            if (await size.ReadAsync(_sizeAge).ConfigureAwait(false) is { } now && !now.IsSurplus(setup.Settings.Name))
            {
                return;
            }
        }
    }

    /// <summary>A member that has applied its own removal may see one member too. It must go on waiting until it has recorded that.</summary>
    private bool IsOnlyMember()
    {
        var members = setup.Member.PublishedState.Current.Members;
        return members.WithoutReplicas.Count() <= 1 && !members.WasRemoved(setup.Member.Status.Self);
    }

    /// <summary>Finds a connected member that has a different cluster size or does not answer; null if all agree.</summary>
    private async Task<string?> FindOtherSizeAsync(MemberSet members)
    {
        foreach (var other in members.WithoutReplicas.Where(each => setup.Member.Connected.ConnectedSince(each.Id) is not null).ToList())
        {
            var reply = await Ask(other.Id).ConfigureAwait(false);
            var said = Encoding.UTF8.GetString(reply.Body.Span);
            if (reply.Error != KvError.None || said != setup.Settings.Size.ToString())
            {
                return $"{WantedMembers.NameOf(other)} says {(reply.Error == KvError.None ? said : "nothing")}";
            }
        }

        return null;
    }

    /// <summary>Makes a member (0 for the leader) check for surplus members. The answer is that member's cluster size.</summary>
    private Task<PeerReply> Ask(NodeId member)
    {
        var reply = setup.Shared.Executor.Promise<PeerReply>();
        peers.Tell(new PeerCommand.Call(member, PeerRpc.Size, default, reply), ActorRefs.NoSender);
        return reply.Task;
    }

    private TimeSpan SilentFor(NodeId member) =>
        member == setup.Member.Status.Self ? TimeSpan.Zero : MonotonicTime.Now(setup.Shared.Clock).Since(setup.Member.Connected.LastHeard(member) ?? _started);

    private void WarnOnce(string why)
    {
        if (why.Length > 0 && why != _lastWarning)
        {
            log.Warning("{0}", why);
        }

        _lastWarning = why;
    }
}
