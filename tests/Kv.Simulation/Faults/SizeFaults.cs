using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Scales the cluster as <c>kubectl scale</c> does, and deletes volumes. The members add and remove each other without an operator.</summary>
/// <remarks>
/// As many machines run as the cluster shall have members. The others are told to end, and their volumes stay, or are deleted once the member is gone.
/// <code>
///  a member leaves the cluster        only if it was surplus at some time since it joined
///  another takes its place            only if its volume was deleted, or its data differ
/// </code></remarks>
internal sealed class SizeFaults(SimWorld world, Prng random, Action<string, int> count)
{
    private readonly HashSet<NodeId> _surplus = [];
    private readonly HashSet<NodeId> _lost = [];
    private MemberSet _members = MemberSet.Empty;

    /// <summary>Whether the cluster has exactly the wanted members, all as voters, beside its replicas.</summary>
    public bool IsDone => world.Members.WithoutReplicas.Count() == world.Size && world.Machines.Take(world.Size).All(world.IsMember) && Voters == world.Size;

    private int Voters => world.Members.All.Count(static member => !member.IsLearner);

    /// <summary>Changes the wanted number of members.</summary>
    public void Scale()
    {
        var size = random.NextInt(1, world.Setup.Plan.MostMembers + 1);
        // Two members cannot tell whose data is right.
        if (size == world.Size || (size < world.Size && !IsWell(except: null)) || (size < 3 && world.Machines.Any(static machine => machine.Differs)))
        {
            return;
        }

        ScaleTo(size);
    }

    /// <summary>Scales up again, as the manual advises, if pods crashed before their members could leave and the others have no majority.</summary>
    public void End()
    {
        var gone = world.Machines.Where(machine => machine is { IsUsed: false, Process: null } && world.MemberOn(machine) is { IsLearner: false }).ToList();
        if (gone.Count > 0 && gone.Count * 2 >= Voters)
        {
            ScaleTo(gone[^1].Number);
        }
    }

    /// <summary>Deletes a volume together with its pod.</summary>
    public void Lose(SimMachine machine, DiskAccidents disks)
    {
        if (machine.Self is { } self && IsWell(except: machine) && disks.LoseAll(machine))
        {
            _lost.Add(self);
        }
    }

    /// <summary>Checks which members have left, and why.</summary>
    /// <exception cref="ViolationException">There was no reason.</exception>
    public void LookAtMembers()
    {
        var (before, now) = (_members, world.Members);
        _members = now;
        Note();
        foreach (var gone in before.All.Where(member => now.Find(member.Id) is null))
        {
            var isReplaced = now.All.Any(member => member.PeerUrls.SequenceEqual(gone.PeerUrls));
            if (!_surplus.Contains(gone.Id)
                && !(isReplaced && (_lost.Contains(gone.Id) || world.Machines.Any(machine => machine.Differs && machine.Self == gone.Id))))
            {
                throw new ViolationException(
                    $"member {gone.Id} at {gone.PeerUrls[0]} was "
                    + (isReplaced ? "replaced, although its volume is intact" : "removed, although it was never surplus"));
            }
        }
    }

    /// <summary>
    /// Whether a majority remains without one member, and surplus members can still leave. An unwanted machine does not restart, so its member could
    /// not leave. An operator who scales down while members are not ready may have to scale up again. A learner that is lost counts as a voter, because
    /// its promotion may already be in the log.
    /// </summary>
    public bool IsWell(SimMachine? except)
    {
        var serving = world.Machines.Where(machine => machine != except && machine is { IsServing: true, IsPaused: false } && world.IsMember(machine)).ToList();
        var isLearnerLost = except is not null && world.MemberOn(except) is { IsLearner: true };
        var voters = isLearnerLost ? Voters + 1 : Voters;
        return serving.Count(machine => !machine.Differs && !world.MemberOn(machine)!.IsLearner) * 2 > voters
            && (except is not null || serving.Count == world.Members.Count);
    }

    private void ScaleTo(int size)
    {
        count($"scaled {(size > world.Size ? "up" : "down")}", 0);
        world.Trace?.Write($"the desired size changes from {world.Size} to {size}");
        world.Size = size;
        Note();
        foreach (var machine in world.Machines.Take(world.Setup.Plan.MostMembers))
        {
            if (machine.Number > size)
            {
                machine.EndForGood();
            }
            else if (!machine.IsUsed)
            {
                machine.Use(hasNewDisk: world.MemberOn(machine) is null && random.NextBool(0.4));
                world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(5, 3000)), machine.Start);
            }
        }
    }

    private void Note()
    {
        foreach (var machine in world.Machines.Take(world.Setup.Plan.MostMembers).Skip(world.Size))
        {
            if (world.MemberOn(machine) is { } member)
            {
                _surplus.Add(member.Id);
            }
        }
    }
}
