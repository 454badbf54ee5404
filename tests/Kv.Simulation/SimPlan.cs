using System.Globalization;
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

    /// <summary>Disks fail, fill up, stick and are slow.</summary>
    Disks = 2,

    /// <summary>Messages are lost, repeated, late; links are cut, one way or both, and clogged.</summary>
    Network = 4,

    /// <summary>Processes stand still; wall clocks jump.</summary>
    Time = 8,

    /// <summary>Members are added, promoted, removed and replaced, leadership is handed over.</summary>
    Members = 16,

    /// <summary>Processes are told to end, as an upgrade does.</summary>
    Stops = 32,

    /// <summary>
    /// Disks lose parts of what is on them, or are put back to what they were, while their machines are down; and hang for minutes.
    /// Not among <see cref="All"/>: what is promised then is another thing.
    /// </summary>
    Accidents = 64,

    /// <summary>No fault, but not among <see cref="All"/> either, since each client's requests are others then: auth is on, and what a user may do changes all the time.</summary>
    Users = 128,

    /// <summary>
    /// Founders start one after the other, some of them late, machines stay down for longer, and after the faults most members must do without the others. Not among <see cref="All"/>, as each
    /// seed would be another history.
    /// </summary>
    Absences = 256,

    /// <summary>
    /// The data directory of a member that runs is copied to another machine and started there. Not among <see cref="All"/>: while its member is down such a copy may rightly take its place, and the
    /// harness would take it for another machine's.
    /// </summary>
    Copies = 512,

    /// <summary>No fault: members whose disks have forgotten something are taken in again by the others (<c>kv.cluster.manage</c>). Not among <see cref="All"/>, as no operator helps then.</summary>
    Managed = 1024,

    /// <summary>Values change in a member's memory. Not among <see cref="All"/>, as a snapshot of that member would carry them on.</summary>
    Memory = 2048,

    /// <summary>The cluster shall have another number of members, again and again, and volumes are deleted. Not among <see cref="All"/>: the members add and remove each other then, and no operator does.</summary>
    Sizes = 4096,

    /// <summary>
    /// Restores, forced new clusters and lost volumes, on clusters with a past. Not among <see cref="All"/>, and not combined with other kinds: such a run has
    /// several histories, and its own faults and checks (<see cref="RecoveryRun"/>).
    /// </summary>
    Recovery = 8192,

    /// <summary>All that a member must bear without help.</summary>
    All = Crashes | Disks | Network | Time | Members | Stops,
}

/// <summary>The parameters that many seeds share: number of members, duration of the faults, their kinds, and a deliberate bug.</summary>
/// <param name="Members">Members that found the cluster.</param>
/// <param name="FaultTime">How long faults go on.</param>
/// <param name="Faults">Which.</param>
/// <param name="Plant">Puts a fault of the product's own into a world before it starts; null to leave it as it is.</param>
internal sealed record SimPlan(int Members, TimeSpan FaultTime, FaultKinds Faults = FaultKinds.All, Action<SimWorld>? Plant = null)
{
    /// <summary>Three members.</summary>
    public static SimPlan Cluster { get; } = new(3, TimeSpan.FromSeconds(40));

    /// <summary>The plan for a single member.</summary>
    public static SimPlan Alone { get; } = new(1, TimeSpan.FromSeconds(40));

    /// <summary>Three members with auth on.</summary>
    public static SimPlan Users { get; } = Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Users };

    /// <summary>Three members whose disks forget.</summary>
    public static SimPlan Accidents { get; } = Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Stops | FaultKinds.Accidents };

    /// <summary>Three members whose disks forget, and that look after themselves.</summary>
    public static SimPlan Managed { get; } = Accidents with { Faults = Accidents.Faults | FaultKinds.Managed };

    /// <summary>Three members that find out by themselves whose data differ.</summary>
    public static SimPlan Differing { get; } = Cluster with { Faults = FaultKinds.Managed | FaultKinds.Memory };

    /// <summary>One to five members, whose number changes while volumes are deleted.</summary>
    public static SimPlan Sizes { get; } = Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Stops | FaultKinds.Managed | FaultKinds.Sizes };

    /// <summary>Members whose number changes while volumes are deleted, data differ, and copies of them run elsewhere.</summary>
    public static SimPlan AllAtOnce { get; } = Cluster with { Faults = FaultKinds.Managed | FaultKinds.Sizes | FaultKinds.Memory | FaultKinds.Copies };

    /// <summary>Three members that are set up one after the other.</summary>
    public static SimPlan Founding { get; } = new(3, TimeSpan.FromSeconds(5), FaultKinds.Absences);

    /// <summary>Three members whose disks forget, and that come back one by one.</summary>
    public static SimPlan OneByOne { get; } = Accidents with { Faults = Accidents.Faults | FaultKinds.Absences };

    /// <summary>Three members, and copies of them that somebody starts elsewhere.</summary>
    public static SimPlan Copies { get; } = new(3, TimeSpan.FromSeconds(40), FaultKinds.Copies);

    /// <summary>Three machines whose cluster grows, loses volumes, and is restored or forced.</summary>
    public static SimPlan Recovery { get; } = Cluster with { Faults = FaultKinds.Recovery };

    /// <summary>The episodes of a recovery run, in order; one that is impossible in its turn is left out. Null lets the seed choose.</summary>
    public IReadOnlyList<Episode>? Episodes { get; init; }

    /// <summary>Machines beside the founders', for members that are added, or for copies of members.</summary>
    public int Spares => MostMembers - Members + (Faults.HasFlag(FaultKinds.Copies) ? 1 : 0);

    /// <summary>Number of machines that may get a member.</summary>
    public int MostMembers => Members + (Members >= 3 && (Faults.HasFlag(FaultKinds.Members) || Faults.HasFlag(FaultKinds.Sizes)) ? 2 : 0);

    /// <summary>Whether a process must outlive whatever time its disk takes.</summary>
    public bool WaitsForDisks => Faults.HasFlag(FaultKinds.Accidents);

    /// <summary>The command-line arguments of this plan.</summary>
    public string Arguments =>
        (Members == 3 ? "" : string.Create(CultureInfo.InvariantCulture, $" --members {Members}"))
        + (FaultTime == Cluster.FaultTime ? "" : string.Create(CultureInfo.InvariantCulture, $" --fault-time {FaultTime.TotalSeconds}"))
        + (Faults == FaultKinds.All ? "" : $" --faults {Faults.ToString().Replace(" ", "", StringComparison.Ordinal).ToLowerInvariant()}");

    private bool PrintMembers(System.Text.StringBuilder text)
    {
        text.Append(CultureInfo.InvariantCulture, $"Members = {Members}, FaultTime = {FaultTime}, Faults = {Faults}");
        return true;
    }
}
