using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Changes a cluster as operators do: leadership is handed over, members are added, promoted, removed and replaced.</summary>
/// <remarks>
/// A call's outcome may be unknown, and it may take effect much later. So responses are ignored, and the machines follow the members' own member
/// list. A member without a machine gets a machine with an empty disk. A removed member is retired some time later; until then it keeps being
/// restarted, like a forgotten service.
/// </remarks>
internal sealed class MembershipFaults(SimWorld world, Prng random, Action<string, int> count)
{
    private const int MaxMembers = 5;
    private const int MaxPromotions = 8;

    // Neither of two members can be removed safely. If the remaining member loses the unsynced commit of the removal, it needs the other's vote
    // again. The same holds for etcd, whose operators would then force a new cluster. Only Shrink goes below this number.
    private const int FewestVoters = 2;

    private readonly HashSet<NodeId> _unwanted = [];
    private bool _ended;

    /// <summary>Tells the leader to transfer leadership to a machine's member.</summary>
    public void Transfer(SimMachine machine)
    {
        if (machine.Process?.Node is not { } target)
        {
            return;
        }

        foreach (var leader in world.Machines)
        {
            if (leader.Process is not { Node: { } node } process || !node.Status.Raft.IsLeader || leader == machine)
            {
                continue;
            }

            count("leader transfer", leader.Number);
            world.WantsLoad();
            process.Queue(() => Begin(() => node.TransferLeaderAsync(target.Status.Self, CancellationToken.None)));
        }
    }

    /// <summary>
    /// Adds a member through another member, on a spare machine or on a machine whose member was removed. It joins as a learner that is promoted
    /// later, or directly as a voter.
    /// </summary>
    public void Add(SimMachine through)
    {
        if (world.Machines.Where(machine => world.MemberOn(machine) is null).ToList() is not { Count: > 0 } free)
        {
            return;
        }

        Add(through, free[random.NextInt(free.Count)]);
    }

    /// <summary>Permanently removes a machine's member, through any member. Often a new member soon joins on the same machine.</summary>
    public void Remove(SimMachine machine)
    {
        if (world.MemberOn(machine) is not { } member)
        {
            return;
        }

        if (!member.IsLearner && world.Members.All.Count(each => !each.IsLearner && !_unwanted.Contains(each.Id)) <= FewestVoters)
        {
            return;
        }

        Remove(machine, member, isReplaced: random.NextBool(0.5));
    }

    /// <summary>Removes a voter that is not the leader, even the last but one. It is repeated until the leader is the only voter.</summary>
    public void Shrink()
    {
        var voters = world.Used.Where(machine => world.MemberOn(machine) is { IsLearner: false }).ToList();
        var staying = voters.Where(voter => !_unwanted.Contains(world.MemberOn(voter)!.Id)).ToList();

        // An earlier removal may have been refused, or may still take effect.
        var removed = voters.Except(staying).FirstOrDefault();
        if (removed is null && staying.Count > 1)
        {
            removed = staying.Find(static voter => voter.Process?.Raft is { Role: Role.Follower });
        }

        if (removed is not null)
        {
            Remove(removed, world.MemberOn(removed)!, isReplaced: false);
        }
    }

    /// <summary>
    /// Takes the next step in replacing a member that will not start again: removes it, or adds another one. Called again until
    /// that one has joined.
    /// </summary>
    public void Replace(SimMachine machine)
    {
        if (world.Machines.FirstOrDefault(other => other != machine && other.IsServing) is not { } through)
        {
            return;
        }

        var hasForgottenId = HasForgottenId(machine);
        if (world.MemberOn(machine) is not { } member)
        {
            if (hasForgottenId)
            {
                machine.Retire();                              // no member can tell it that it was removed
            }

            MakeRoomForReplica(through, machine);
            Add(through, machine);
        }
        else if (world.IsMember(machine) || hasForgottenId)
        {
            Ask(through, async node => await node.Membership.RemoveAsync(member.Id));
        }
    }

    /// <summary>Makes all machines match the member list.</summary>
    public void FollowAll()
    {
        foreach (var machine in world.Machines)
        {
            Follow(machine);
        }
    }

    /// <summary>Makes a machine match the member list, after a delay.</summary>
    public void Follow(SimMachine machine) => world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(5, _ended ? 500 : 6000)), () =>
    {
        if (world.Members.Count == 0 || world.Setup.Plan.Faults.HasFlag(FaultKinds.Sizes))
        {
            return;                                            // in the latter case the member list follows the machines instead
        }

        var member = world.MemberOn(machine);
        if (member is null && machine.IsUsed)
        {
            machine.Retire();
        }
        else if (member is not null && world.Setup.Plan.Faults.HasFlag(FaultKinds.Managed) && machine.IsUsed)
        {
            return;                                            // it finds its new id by itself
        }
        else if (member is not null && (!machine.IsUsed || (machine.Self is { } self && self != member.Id)))
        {
            machine.Install();
        }
    });

    /// <summary>Stops making changes. The machines keep following the member list, with shorter delays.</summary>
    public void End()
    {
        _ended = true;
        FollowAll();
    }

    /// <summary>Whether a machine's id is from entries that a majority has lost, and its error message says what to do about that.</summary>
    private bool HasForgottenId(SimMachine machine) =>
        machine is { IsUsed: true, IsLeftBehind: true, Self: { } id, Refusal: { } message }
        && world.Members.Find(id) is null && !world.Members.WasRemoved(id) && Checkers.Refusal.CoversForgottenId(message);

    /// <summary>Promotes a plain learner, which may take the only place for a new replica.</summary>
    private void MakeRoomForReplica(SimMachine through, SimMachine machine)
    {
        var plain = world.Used.Where(other => !world.Setup.IsReplica(other.Number)).Select(world.MemberOn);
        if (world.Setup.IsReplica(machine.Number) && plain.FirstOrDefault(static member => member is { IsLearner: true }) is { } learner)
        {
            Ask(through, async node => await node.Membership.PromoteAsync(learner.Id));
        }
    }

    private void Add(SimMachine through, SimMachine on)
    {
        var isReplica = world.Setup.IsReplica(on.Number);
        if ((!isReplica && world.Members.WithoutReplicas.Count() >= MaxMembers) || world.MemberOn(on) is not null)
        {
            return;
        }

        var learner = isReplica || random.NextBool(0.6);
        Ask(through, async node =>
        {
            var (members, id) = await node.Membership.AddAsync([on.Url], learner);
            if (!members.Ok)
            {
                return;
            }

            count(learner ? "learner added" : "voter added", on.Number);
            if (learner && (!isReplica || (world.Setup.Plan.Faults.HasFlag(FaultKinds.Members) && random.NextBool(0.3))))
            {
                world.Promoted.Add(id);
                PromoteSoon(id, MaxPromotions);
            }
        });
    }

    private void Remove(SimMachine machine, ClusterMember member, bool isReplaced)
    {
        _unwanted.Add(member.Id);
        Ask(Any(), async node =>
        {
            if (!(await node.Membership.RemoveAsync(member.Id)).Ok)
            {
                return;
            }

            count(member.IsLearner ? "learner removed" : "member removed", machine.Number);
            if (isReplaced)
            {
                Later(3000, () => Add(Any(), machine));
            }
        });
    }

    /// <summary>Promotes a learner; called again until that succeeds, as the learner has to catch up first.</summary>
    private void PromoteSoon(NodeId learner, int tries)
    {
        if (tries == 0)
        {
            return;
        }

        Later(4000, () =>
        {
            if (world.Members.Find(learner) is not { IsLearner: true })
            {
                return;
            }

            Ask(Any(), async node =>
            {
                if ((await node.Membership.PromoteAsync(learner)).Ok)
                {
                    count("learner promoted", 0);
                }
            });
            PromoteSoon(learner, tries - 1);
        });
    }

    private SimMachine Any()
    {
        var used = world.Used;
        return used[random.NextInt(used.Count)];
    }

    private void Later(int milliseconds, Action action) => world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(50, milliseconds)), () =>
    {
        if (!_ended)
        {
            action();
        }
    });

    private void Ask(SimMachine through, Func<KvNode, Task> call)
    {
        if (through.Process is { Node: { } node } process)
        {
            world.WantsLoad();
            process.Queue(() => Begin(() => call(node)));
        }
    }

    /// <summary>Starts a call without waiting for it: the members show whether it succeeded.</summary>
    private static void Begin(Func<Task> call) => _ = call().ContinueWith(
        static ended => _ = ended.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}
