using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>
/// Simulates absent members: initial members that are set up late, and members that stay down after the faults. A majority that can know its promises
/// must serve, however far apart its members start and whichever members are missing.
/// </summary>
internal sealed class Absences(SimWorld world, FaultInjector faults, Prng random)
{
    /// <summary>
    /// Time from the start of the member that completes a majority to the first response. It is two election timeouts, in the first of which the
    /// others may arrive, and more if votes are split.
    /// </summary>
    private static readonly TimeSpan _longestFounding = TimeSpan.FromSeconds(8);

    /// <summary>A member publishes its attributes to the cluster, and that request may be lost and repeated.</summary>
    private static readonly TimeSpan _longestStart = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Whether the present members can serve without the others. A member that has forgotten its promises may have to wait for a member that knows
    /// them.
    /// </summary>
    public bool MustServe
    {
        get
        {
            var there = world.Used.Where(static machine => !machine.IsAway).ToList();
            var unsure = there.Where(faults.IsUnsure).ToList();
            return unsure.Count == 0
                || (unsure.Count >= Most && unsure.TrueForAll(static machine => DiskAccidents.RecordOf(machine) is null or { LeastLogForVote: (0, 0) }));
        }
    }

    /// <summary>Whether a present member has learned from an absent one of entries that no present member has. It must not vote until they return.</summary>
    public bool WaitsForAbsentLog
    {
        get
        {
            var present = world.Used.Where(static machine => !machine.IsAway).Select(static machine => machine.Process?.Raft).ToList();
            var absent = world.Used.Where(static machine => machine.IsAway).Select(static machine => machine.LastRaft).ToList();
            var needed = present.Max(static core => core?.LeastLogForVote ?? default);
            return present.TrueForAll(core => core?.Log.IsBehind(needed.Index, needed.Term) == true)
                && absent.Exists(core => core?.Log.IsBehind(needed.Index, needed.Term) == false);
        }
    }

    private int Most => (world.Used.Count / 2) + 1;

    /// <summary>
    /// Bootstraps the cluster with any majority of its members, started at any intervals. The others start while clients work, or after the faults.
    /// </summary>
    /// <param name="advance">Lets time pass until a condition holds.</param>
    /// <param name="allServe">Whether all present members serve.</param>
    public void Found(Func<Func<bool>, TimeSpan, bool> advance, Func<bool> allServe)
    {
        var founders = Shuffled(world.Used);
        var (most, atOnce, loss) = (Most, random.NextInt(Most, founders.Count + 1), world.Links.Loss);
        world.Links.Loss = 0;                                  // a lost vote costs another election timeout
        founders.ForEach(static machine => machine.Leave());
        for (var count = 1; count <= atOnce; count++)
        {
            founders[count - 1].ComeBack();
            if (count >= most && !advance(() => world.Machines.Any(static machine => machine.IsServing), _longestFounding))
            {
                throw new ViolationException($"{count} of {founders.Count} new members do not serve {_longestFounding} after the last of them was started");
            }

            if (count >= most && !advance(allServe, _longestStart))
            {
                throw new ViolationException($"not all of {count} new members serve after {_longestStart}");
            }

            advance(static () => false, Distance());
        }

        world.Links.Loss = loss;
        foreach (var late in founders.Skip(atOnce).Where(_ => random.NextBool(0.5)))
        {
            world.Timeline.After(Distance(), late.ComeBack);
        }
    }

    /// <summary>Stops a minority of the members, which includes those not yet started.</summary>
    public void Leave()
    {
        var away = random.NextInt(world.Used.Count - Most + 1);
        foreach (var machine in Shuffled(world.Used).OrderBy(static machine => !machine.IsAway).Take(away))
        {
            machine.Leave();
        }
    }

    /// <summary>Restarts the absent members one after the other.</summary>
    public void ComeBack(Func<Func<bool>, TimeSpan, bool> advance)
    {
        foreach (var machine in Shuffled(world.Used).Where(static machine => machine.IsAway))
        {
            machine.ComeBack();
            advance(static () => false, Distance());
        }
    }

    /// <inheritdoc/>
    public override string ToString() => string.Join(' ', world.Used.Where(static machine => machine.IsAway).Select(static machine => $"n{machine.Number}"));

    private TimeSpan Distance() => TimeSpan.FromMilliseconds(random.NextInt(100 << random.NextInt(9)));

    private List<SimMachine> Shuffled(IEnumerable<SimMachine> machines)
    {
        var shuffled = machines.ToList();
        for (var at = shuffled.Count - 1; at > 0; at--)
        {
            var other = random.NextInt(at + 1);
            (shuffled[at], shuffled[other]) = (shuffled[other], shuffled[at]);
        }

        return shuffled;
    }
}
