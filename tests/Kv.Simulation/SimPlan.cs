using System.Globalization;
using Kv.Actors.Replication;
using Kv.Simulation.Recovery;

namespace Kv.Simulation;

/// <summary>The kinds of faults that a plan allows.</summary>
[Flags]
internal enum FaultKinds
{
    /// <summary>None: everything must simply work.</summary>
    None = 0,

    /// <summary>Processes are killed, machines lose power, at any moment and within disk operations.</summary>
    Crashes = 1,

    /// <summary>Disks fail, fill up, hang and are slow.</summary>
    Disks = 2,

    /// <summary>Messages are lost, repeated, late; links are cut, one way or both, and clogged.</summary>
    Network = 4,

    /// <summary>Processes are paused; wall clocks jump.</summary>
    Time = 8,

    /// <summary>Members are added, promoted, removed and replaced, leadership is handed over.</summary>
    Members = 16,

    /// <summary>Processes are stopped gracefully, as in an upgrade.</summary>
    Stops = 32,

    /// <summary>
    /// Disks lose files or are rolled back while their machines are down, and hang for minutes. Not in <see cref="All"/>, because the guarantees
    /// differ.
    /// </summary>
    Accidents = 64,

    /// <summary>
    /// Not a fault: auth is on, and a user's permissions change constantly. Not in <see cref="All"/>, because it changes every client's requests.
    /// </summary>
    Users = 128,

    /// <summary>
    /// Initial members start one after the other, some of them late. Machines stay down for longer, and after the faults a majority must serve
    /// without the rest. Not in <see cref="All"/>, because it would change the history of every seed.
    /// </summary>
    Absences = 256,

    /// <summary>
    /// The data directory of a running member is copied to another machine and started there. Not in <see cref="All"/>: while its member is down, the
    /// copy may legitimately replace it, and the harness would attribute it to the wrong machine.
    /// </summary>
    Copies = 512,

    /// <summary>
    /// Not a fault: members that lost data are readmitted by the others (<c>kv.cluster.manage</c>). Not in <see cref="All"/>, because no operator
    /// helps then.
    /// </summary>
    Managed = 1024,

    /// <summary>Values change in a member's memory. Not in <see cref="All"/>, because a snapshot of that member would spread them.</summary>
    Memory = 2048,

    /// <summary>
    /// The wanted number of members changes repeatedly, and volumes are deleted. Not in <see cref="All"/>, because the members then add and remove
    /// each other without an operator.
    /// </summary>
    Sizes = 4096,

    /// <summary>
    /// Restores, forced new clusters and lost volumes, on clusters with a past. Not among <see cref="All"/>, and not combined with other kinds: such a run has
    /// several histories, and its own faults and checks (<c>RecoveryRun</c>).
    /// </summary>
    Recovery = 8192,

    /// <summary>
    /// Manifests, segments and their markers are damaged, also while their member runs. Not in <see cref="All"/>, because a member may have to be replaced.
    /// </summary>
    Damage = 16384,

    /// <summary>Not a fault: the cluster begins in data format 1, and migrates after a rolling update. Not in <see cref="All"/>.</summary>
    Update = 32768,

    /// <summary>
    /// The members back up continuously to a bucket that fails, and the run ends with a restore. Not in <see cref="All"/>, because it would change the history
    /// of every seed.
    /// </summary>
    Backup = 65536,

    /// <summary>Not a fault: ZooKeeper's clients replace most of etcd's. Not in <see cref="All"/>. Combines with its kinds and with one voter.</summary>
    ZooKeeper = 131072,

    /// <summary>Applying takes time, and sometimes seconds, so a store lags behind its Raft actor.</summary>
    Lag = 262144,

    /// <summary>
    /// Together with <see cref="Members"/>: the cluster shrinks to one voter, with or without learners, and clients use the learners too. Not in
    /// <see cref="All"/>, because the last voter may need an operator after a crash or a lost message.
    /// </summary>
    OneVoter = 524288,

    /// <summary>All disks are slow at once, by seconds. An overload may outlast the other faults, and the cluster must then write nevertheless.</summary>
    Overload = 1048576,

    /// <summary>
    /// Together with <see cref="Damage"/>, for a single member: superseded values are damaged too, and the operator has no copy of their files. Not in
    /// <see cref="All"/>.
    /// </summary>
    NoCopy = 2097152,

    /// <summary>Disks stay full until an operator acts, and the run ends with the manual's procedure for a full disk. Not in <see cref="All"/>.</summary>
    Full = 4194304,

    /// <summary>Not a fault: the members have tiny and unequal memory budgets, so that writes wait. Not in <see cref="All"/>.</summary>
    Budgets = 8388608,

    /// <summary>Not a fault: the members have small and unequal limits for keys, which the clients reach. Not in <see cref="All"/>.</summary>
    KeyLimit = 16777216,

    /// <summary>Not a fault: two more machines run replicas, and the members have leader priorities. Not in <see cref="All"/>.</summary>
    Sites = 33554432,

    /// <summary>The default scenario: faults that a member must tolerate without help. Some seeds have others too (<see cref="SimPlan.ForSeed"/>).</summary>
    All = Crashes | Disks | Network | Time | Members | Stops | Lag,
}

/// <summary>The parameters that many seeds share: number of members, duration of the faults, their kinds, and a deliberate bug.</summary>
/// <param name="Members">Number of initial members.</param>
/// <param name="FaultTime">How long faults go on.</param>
/// <param name="Faults">Which.</param>
/// <param name="Plant">Injects a deliberate product bug into a world before it starts; null for none.</param>
internal sealed record SimPlan(int Members, TimeSpan FaultTime, FaultKinds Faults = FaultKinds.All, Action<SimWorld>? Plant = null)
{
    /// <summary>Three members.</summary>
    public static SimPlan Cluster { get; } = new(3, TimeSpan.FromSeconds(40));

    /// <summary>The plan for a single member.</summary>
    public static SimPlan Alone { get; } = new(1, TimeSpan.FromSeconds(40));

    /// <summary>Three members whose stores lag, and that shrink to one voter.</summary>
    public static SimPlan OneVoter { get; } = Cluster with { Faults = FaultKinds.Members | FaultKinds.Lag | FaultKinds.OneVoter };

    /// <summary>Three members with priorities and two replicas, under all faults.</summary>
    public static SimPlan Sites { get; } = Cluster with { Faults = FaultKinds.All | FaultKinds.Sites };

    /// <summary>Three members with auth on.</summary>
    public static SimPlan Users { get; } = Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Users };

    /// <summary>Three members whose disks lose data.</summary>
    public static SimPlan Accidents { get; } = Cluster with
    {
        Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Stops | FaultKinds.Accidents,
    };

    /// <summary>Three self-managing members whose disks lose data.</summary>
    public static SimPlan Managed { get; } = Accidents with { Faults = Accidents.Faults | FaultKinds.Managed };

    /// <summary>Three members whose checkpoint files are damaged.</summary>
    public static SimPlan Damage { get; } = Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Damage };

    /// <summary>Three members that migrate from data format 1 under all faults.</summary>
    public static SimPlan Update { get; } = Cluster with { Faults = FaultKinds.All | FaultKinds.Update };

    /// <summary>Three members that back up continuously under all faults.</summary>
    public static SimPlan Backup { get; } = Cluster with { Faults = FaultKinds.All | FaultKinds.Backup };

    /// <summary>Three members that serve ZooKeeper's clients under all faults.</summary>
    public static SimPlan ZooKeeper { get; } = Cluster with { Faults = FaultKinds.All | FaultKinds.ZooKeeper };

    /// <summary>Three members that detect diverged data by themselves.</summary>
    public static SimPlan Differing { get; } = Cluster with { Faults = FaultKinds.Managed | FaultKinds.Memory };

    /// <summary>One to five members, whose number changes while volumes are deleted.</summary>
    public static SimPlan Sizes { get; } = Cluster with
    {
        Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Stops | FaultKinds.Managed | FaultKinds.Sizes,
    };

    /// <summary>Members whose number changes while volumes are deleted, data diverges, and copies of them run elsewhere.</summary>
    public static SimPlan AllAtOnce { get; } = Cluster with { Faults = FaultKinds.Managed | FaultKinds.Sizes | FaultKinds.Memory | FaultKinds.Copies };

    /// <summary>Three members that are set up one after the other.</summary>
    public static SimPlan StaggeredStart { get; } = new(3, TimeSpan.FromSeconds(5), FaultKinds.Absences);

    /// <summary>Three members whose disks lose data, and that come back one by one.</summary>
    public static SimPlan OneByOne { get; } = Accidents with { Faults = Accidents.Faults | FaultKinds.Absences };

    /// <summary>Three members, and copies of them that start elsewhere.</summary>
    public static SimPlan Copies { get; } = new(3, TimeSpan.FromSeconds(40), FaultKinds.Copies);

    /// <summary>Three machines whose cluster grows, loses volumes, and is restored or forced.</summary>
    public static SimPlan Recovery { get; } = Cluster with { Faults = FaultKinds.Recovery };

    /// <summary>The episodes of a recovery run, in order; one that is impossible in its turn is left out. Null lets the seed choose.</summary>
    public IReadOnlyList<Episode>? Episodes { get; init; }

    /// <summary>Number of machines besides those of the initial members, for added members or copies of members.</summary>
    public int Spares => MostMembers - Members + Replicas + (Faults.HasFlag(FaultKinds.Copies) ? 1 : 0);

    /// <summary>Number of machines whose members run as replicas. They follow the <see cref="MostMembers"/> others.</summary>
    public int Replicas => Faults.HasFlag(FaultKinds.Sites) ? 2 : 0;

    /// <summary>Number of machines that may get a member.</summary>
    public int MostMembers => Members + (Members >= 3 && (Faults.HasFlag(FaultKinds.Members) || Faults.HasFlag(FaultKinds.Sizes)) ? 2 : 0);

    /// <summary>Whether a process must survive any disk latency.</summary>
    public bool WaitsForDisks => Faults.HasFlag(FaultKinds.Accidents);

    /// <summary>The protocol whose calls the key, lease and watch clients stand for. It decides whether a learner serves them.</summary>
    public CallKind Calls => Faults.HasFlag(FaultKinds.OneVoter) ? CallKind.Consul : CallKind.Etcd;

    /// <summary>The command-line arguments of this plan.</summary>
    public string Arguments =>
        (Members == 3 ? "" : string.Create(CultureInfo.InvariantCulture, $" --members {Members}"))
        + (FaultTime == Cluster.FaultTime ? "" : string.Create(CultureInfo.InvariantCulture, $" --fault-time {FaultTime.TotalSeconds}"))
        + (Faults == FaultKinds.All ? "" : $" --faults {Faults.ToString().Replace(" ", "", StringComparison.Ordinal).ToLowerInvariant()}");

    /// <summary>
    /// Returns the plan of one seed. The default scenario also covers overload, full disks and a single voter. Each of them dominates a run, so they take
    /// turns. Other plans are the same for every seed.
    /// </summary>
    public SimPlan ForSeed(ulong seed)
    {
        if (Faults != FaultKinds.All)
        {
            return this;
        }

        // SimSetup varies settings by the remainders for 2, 3, 5 and 7.
        return (seed % 11) switch
        {
            0 or 1 => this with { Faults = FaultKinds.All | FaultKinds.Overload },
            2 or 3 when Members >= 3 => this with { Faults = OneVoter.Faults },
            4 => this with { Faults = FaultKinds.All | FaultKinds.Full },
            _ => this,
        };
    }

    private bool PrintMembers(System.Text.StringBuilder text)
    {
        text.Append(CultureInfo.InvariantCulture, $"Members = {Members}, FaultTime = {FaultTime}, Faults = {Faults}");
        return true;
    }
}
