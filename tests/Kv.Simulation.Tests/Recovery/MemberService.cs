using Kv.Actors.Membership;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Recovery;

/// <summary>The service on one machine: its flags, its data directory, and a service manager that acts like <c>Restart=on-failure</c>.</summary>
internal sealed class MemberService
{
    private readonly Deployment _deployment;
    private IReadOnlyList<string> _initialMembers = [];
    private bool _joins;
    private int _movedAside;

    public MemberService(Deployment deployment, SimMachine machine)
    {
        (_deployment, Machine) = (deployment, machine);
        Disk = machine.World.Mount(machine.Disk, deployment.SharedDisk);
        (machine.FileSystem, machine.Flags) = (Disk, Flags);
    }

    public SimMachine Machine { get; }

    public MountedDisk Disk { get; }

    public string DataDir => $"/{Machine.Name}";

    /// <summary>Whether the operator wants a member on this machine.</summary>
    public bool IsWanted { get; set; }

    /// <summary>Whether the service is switched on, so that its process is restarted after a failure.</summary>
    public bool IsOn { get; private set; }

    /// <summary>When it was last switched on, in ticks of the timeline.</summary>
    public long SwitchedOnAt { get; private set; }

    /// <summary>Whether it has the data that the cluster must continue with. Its process must not end by itself, and the operator leaves it alone.</summary>
    public bool MustContinue { get; set; }

    /// <summary>Whether the process ended with exit code 0, after which it is not restarted.</summary>
    public bool HasEndedForGood { get; private set; }

    /// <summary>The number of times that the process has exited by itself with a failure code.</summary>
    public int Failures { get; set; }

    /// <summary>Whether the data in the directory has ever served clients.</summary>
    public bool HasServed { get; set; }

    /// <summary>Changes whenever the operator or a disaster replaces the data, or starts a new history with it.</summary>
    public int DataGeneration { get; private set; }

    /// <summary>The member's state; null unless its node runs.</summary>
    public StoreRoot? State => Machine.Process?.Node?.PublishedState.Current;

    /// <summary>The last write in the member's state; null unless its node runs.</summary>
    public ChainedWrite? Head => State is { } state ? _deployment.Writes.HeadOf(state) : null;

    /// <summary>Returns the member that has this machine's address; null if there is none.</summary>
    public ClusterMember? FindIn(MemberSet members) => members.All.FirstOrDefault(member => member.PeerUrls.Contains(Machine.Url));

    /// <summary>Whether this member runs and has the other one's address in its member list.</summary>
    public bool Lists(MemberService other) => State is { } state && other.FindIn(state.Members) is not null;

    /// <summary>Sets <c>--initial-cluster</c> and <c>--initial-cluster-state</c>. They stay as they are while the cluster changes.</summary>
    public void SetFlags(IEnumerable<MemberService> initialMembers, bool joins) =>
        (_initialMembers, _joins) = ([.. initialMembers.Select(static member => $"\"{member.Machine.Name}={member.Machine.Url}\"")], joins);

    public void SwitchOn()
    {
        (IsOn, HasEndedForGood, Failures, SwitchedOnAt) = (true, false, 0, Machine.World.Timeline.Now);
        Machine.Start();
    }

    public void SwitchOff()
    {
        IsOn = false;
        Machine.Kill();
        Machine.Disk.Kill();                                   // also cancels a power failure that waits for a disk operation
    }

    /// <summary>Restarts the process after a short delay, unless the service is switched off or has ended for good by then.</summary>
    public void RestartLater() => Machine.World.Timeline.After(_deployment.Seconds(0.5, 3), () =>
    {
        if (IsOn && !HasEndedForGood)
        {
            Machine.Start();
        }
    });

    /// <summary>Records that the process ends by itself.</summary>
    public void RecordExit(SimProcess process, string reason)
    {
        HasEndedForGood = process.Node is { Ended: { IsCompleted: true, Result: { IsRemoved: true, IsRepairedByRestart: false } } };
        Failures += HasEndedForGood ? 0 : 1;
        _deployment.OnExit(process, reason);
    }

    /// <summary>Prepares <c>kvactors recover</c> with the service's flags. The service must be switched off.</summary>
    /// <param name="backup">The value of <c>--restore-from</c>; empty for none.</param>
    public MemberRecovery Recover(string backup) => new(
        [
            $"kv {{ name = \"{Machine.Name}\", data-dir = {HoconText.Quote(DataDir)}, peer.advertise-urls = [\"{Machine.Url}\"] }}",
            $"kv.cluster.restore-from = {HoconText.Quote(backup)}",
            Flags(),
        ],
        Disk,
        Machine.Clock);

    /// <summary>Records that the directory has other data from now on, or that a new history starts with it.</summary>
    public void DataReplaced(bool hasServed = false) => (DataGeneration, HasServed) = (DataGeneration + 1, hasServed);

    /// <summary>Renames the directory <c>member</c>, as the messages advise. The service must be switched off.</summary>
    /// <returns>The new path; null if there was no such directory.</returns>
    public string? MoveDataAside()
    {
        var (member, disk) = ($"{DataDir}/member", Machine.Disk);
        if (!disk.DirectoryExists(member))
        {
            return null;
        }

        var aside = $"{member}.old-{++_movedAside}";
        disk.PutBack(disk.Copy(member), aside, asFiles: false);
        disk.Remove(member);
        DataReplaced();
        return aside;
    }

    public override string ToString() => Machine.Name;

    private string Flags() => $$"""
        kv.cluster { initial-members = [{{string.Join(", ", _initialMembers)}}], initial-state = {{(_joins ? "existing" : "new")}} }
        {{_deployment.Hocon}}
        """;
}
