using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.State;
using Kv.Actors.Watch;
using Kv.Simulation.Checkers;
using Kv.Simulation.ContinuousBackups;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;
using Kv.Simulation.Recovery;

namespace Kv.Simulation;

/// <summary>The machines, network, clients and time of one seed. A single thread runs everything, so that a seed always gives the same history.</summary>
internal sealed class SimWorld
{
    private ulong _membersAt;

    /// <summary>Creates machines with empty disks, without starting them.</summary>
    /// <param name="setup">The sizes and times drawn from the seed.</param>
    /// <param name="random">The seed's chance.</param>
    /// <param name="trace">Receives a readable line for each notable event; null for no trace.</param>
    public SimWorld(SimSetup setup, Prng random, Trace? trace = null)
    {
        Setup = setup;
        Random = random;
        Trace = trace;
        if (trace is not null)
        {
            trace.Timeline = Timeline;
        }

        Size = setup.Plan.Members;
        SizeFor = _ => Size;
        Links = new SimLinks(this, random.Fork());
        Machines = [.. Enumerable.Range(1, setup.Plan.Members + setup.Plan.Spares).Select(number => new SimMachine(this, number, random.Fork()))];
    }

    public SimSetup Setup { get; }

    public Prng Random { get; }

    public Trace? Trace { get; }

    public SimLinks Links { get; }

    public Timeline Timeline { get; } = new();

    public Fingerprint Fingerprint { get; } = new();

    public IReadOnlyList<SimMachine> Machines { get; }

    /// <summary>The machines in use, which clients know and faults affect.</summary>
    public IReadOnlyList<SimMachine> Used => [.. Machines.Where(static machine => machine.IsUsed)];

    /// <summary>The members of the cluster, as of the newest state of any member. It is committed, so it stays valid when that member is gone.</summary>
    public MemberSet Members { get; private set; } = MemberSet.Empty;

    /// <summary>The learners that the operator promotes.</summary>
    public HashSet<NodeId> Promoted { get; } = [];

    /// <summary>Called when <see cref="Members"/> has changed.</summary>
    public Action MembersChanged { get; set; } = static () => { };

    /// <summary>The wanted number of members, on the machines with the lowest numbers. Used with <see cref="FaultKinds.Sizes"/>.</summary>
    public int Size { get; set; }

    /// <summary>Returns that number to a machine's member; replaced by a deliberate bug.</summary>
    public Func<SimMachine, int> SizeFor { get; set; }

    /// <summary>Whether a member is told how many machines have a member; a deliberate bug turns it off.</summary>
    public bool CountsPods { get; set; } = true;

    /// <summary>Checks every turn and every message.</summary>
    public InvariantChecker? Checker { get; set; }

    /// <summary>Called within the turn in which a member reaches a stage of a write.</summary>
    public Action<SimMachine, WriteStage> Reached { get; set; } = static (_, _) => { };

    /// <summary>Whether all watchers are past a revision.</summary>
    public Func<long, bool> HaveWatchersSeen { get; set; } = static _ => true;

    /// <summary>Asks the clients for a burst of calls, because something is about to happen that should meet calls in flight.</summary>
    public Action WantsLoad { get; set; } = static () => { };

    /// <summary>Returns the time until a machine's store handles its next message; null if applying takes no time.</summary>
    public Func<SimMachine, TimeSpan>? StoreDelay { get; set; }

    /// <summary>Answered writes and linearizable reads, by the member's role and the number of voters.</summary>
    public SortedDictionary<string, int> Served { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of each of the <see cref="StorageEvents"/>.</summary>
    public SortedDictionary<string, int> Storage { get; } = new(StringComparer.Ordinal);

    /// <summary>Called within the turn in which a member writes a part of a leader's segment.</summary>
    public Action<SimMachine> ReceivesSegment { get; set; } = static _ => { };

    /// <summary>Called when a process has its node, before the node's extensions start.</summary>
    public Action<SimProcess> NodeStarted { get; set; } = static _ => { };

    /// <summary>Called with the kind of each injected fault, and its machine's number or 0.</summary>
    public Action<string, int> Faulted { get; set; } = static (_, _) => { };

    /// <summary>Called when a machine's process has ended.</summary>
    public Action<SimMachine> ProcessEnded { get; set; } = static _ => { };

    /// <summary>Judges a process that ends by itself, with its message, in place of the rules of <see cref="SimMachine"/>; null keeps those rules.</summary>
    public Action<SimProcess, string>? ExitedByItself { get; set; }

    /// <summary>Combines a machine's disk with the shared disk of a recovery run; replaced by a deliberate bug.</summary>
    public Func<Persistence.Io.IDisk, Persistence.Io.IDisk, MountedDisk> Mount { get; set; } = static (local, shared) => new MountedDisk(local, shared);

    /// <summary>Sees each message before it is encoded, and returns the message to send. Planted faults change it.</summary>
    public Func<SimProcess, SimMachine, PeerMessage, IEnumerable<PeerMessage>> Rewrite { get; set; } = static (_, _, message) => [message];

    /// <summary>The bucket that the members back up to; null for none.</summary>
    public SimBucket? Bucket { get; set; }

    /// <summary>ZooKeeper's protocol and its clients; null while it is off.</summary>
    public IProtocolScenario? ZooKeeper { get; set; }

    /// <summary>Checks what users are shown; null while auth is off.</summary>
    public PermissionChecker? Permissions { get; set; }

    /// <summary>The revisions of all compactions that were requested.</summary>
    public HashSet<long> Compactions { get; } = [];

    /// <summary>Called after each turn of a process, before the checker runs.</summary>
    public Action<SimProcess> AfterTurn { get; set; } = static _ => { };

    /// <summary>HOCON that overrides all other settings, to name the planted classes.</summary>
    public string PlantedHocon { get; set; } = "";

    /// <summary>Returns the settings that a scenario gives one machine's member, by the machine's number.</summary>
    public Func<int, string> HoconOfMachine { get; set; } = static _ => "";

    /// <summary>The settings of a user's test, for all members.</summary>
    public string UserHocon { get; init; } = "";

    /// <summary>Receives the events that the members log; null if nothing does.</summary>
    public Action<SimMachine, Akka.Event.LogEvent>? Logged { get; init; }

    /// <summary>Whether a response is delivered to a watcher's client. A planted fault drops a response.</summary>
    public Func<WatchResponse, bool> Passes { get; set; } = static _ => true;

    /// <summary>Finds the root for a client's linearizable read; replaced by a deliberate bug.</summary>
    public Func<KvNode, Task<Outcome<StoreRoot>>> ReadFrom { get; set; } = static node => node.Reads.LinearizableAsync(CancellationToken.None).AsTask();

    /// <summary>Renews a client's lease; replaced by a deliberate bug.</summary>
    public Func<KvNode, LeaseId, Task<KeepAliveReply>> RenewAt { get; set; } = static (node, lease) => node.Leases.KeepAliveAsync(lease).AsTask();

    /// <summary>Reads a replica's lag in seconds; replaced by a deliberate bug.</summary>
    public Func<KvNode, double> LagOf { get; set; } = static node => node.Replica.LagSeconds;

    /// <summary>Opens a client's snapshot; replaced by a deliberate bug.</summary>
    public Func<KvNode, Task<Stream>> OpenSnapshot { get; set; } = static node => node.OpenSnapshotAsync(CancellationToken.None);

    /// <summary>Whether any member has logged that acknowledged writes may be gone.</summary>
    public bool HasToldOfLoss { get; set; }

    /// <summary>The thread that everything runs on.</summary>
    public int ThreadId { get; } = Environment.CurrentManagedThreadId;

    /// <summary>Records an event; called for everything that happens.</summary>
    public void Happened(Happening what, long a, long b, long c)
    {
        Fingerprint.Add(what, a, b, c);
        Trace?.Hash(Fingerprint.Value);
    }

    /// <summary>Counts one of the <see cref="StorageEvents"/>.</summary>
    public void Count(string storageEvent) => Storage[storageEvent] = Storage.GetValueOrDefault(storageEvent) + 1;

    /// <summary>The member that has a machine's address, regardless of the machine's data; null if there is none.</summary>
    public ClusterMember? MemberOn(SimMachine machine) => Members.All.FirstOrDefault(member => member.PeerUrls.Contains(machine.Url));

    /// <summary>Whether a machine holds the member that has its address, and not an earlier member or none.</summary>
    public bool IsMember(SimMachine machine) => MemberOn(machine) is { } member && machine.Self == member.Id;

    /// <summary>Whether every member serves, except those that are kept down.</summary>
    public bool AllServe() => Machines.All(machine => machine.IsAway
        || (Members.Count == 0
            ? machine.IsServing || !machine.IsUsed
            : MemberOn(machine) is null || (machine.IsServing && IsMember(machine))));

    /// <summary>Lets time pass until a condition holds or a time limit is reached.</summary>
    /// <returns>Whether it is so.</returns>
    public bool RunUntil(Func<bool> done, TimeSpan span)
    {
        var until = Timeline.Now + span.Ticks;
        Settle();
        while (!done())
        {
            if (!Timeline.RunNext(until))
            {
                return done();
            }

            Settle();
        }

        return true;
    }

    /// <summary>Unregisters the remaining processes after the run. Otherwise their nodes would stay in memory, about 25 MB per seed.</summary>
    public void Forget()
    {
        foreach (var machine in Machines)
        {
            machine.Process?.Forget();
        }
    }

    /// <summary>Handles a majority's loss of the end of the log: the member list of the continuing members becomes the reference.</summary>
    /// <param name="kept">Index of the last surviving entry.</param>
    public void ForgetMembers(ulong kept) => _membersAt = Math.Min(_membersAt, kept);

    private void NoteMembers(SimProcess process)
    {
        if (process.Machine.IsLeftBehind || process.Node?.PublishedState.Current is not { } root || root.AppliedIndex <= _membersAt)
        {
            return;
        }

        _membersAt = root.AppliedIndex;
        if (ReferenceEquals(root.Members, Members))
        {
            return;
        }

        Members = root.Members;
        MembersChanged();
    }

    /// <summary>Runs every turn that is ready, until none is.</summary>
    private void Settle()
    {
        for (var again = true; again;)
        {
            again = false;
            foreach (var machine in Machines)
            {
                while (machine is { IsLosingPower: false, Process: { Ready: true } process })
                {
                    again = true;
                    var applied = process.Node?.PublishedState.Current.AppliedIndex;
                    process.RunOne();
                    if (process.Node?.PublishedState.Current.AppliedIndex > applied)
                    {
                        Reached(machine, WriteStage.EntryApplied);
                    }

                    AfterTurn(process);
                    if (machine.Original is null)
                    {
                        Checker?.Look(machine);
                        NoteMembers(process);
                    }

                    if (machine.Disk.HasCrashed)
                    {
                        break;
                    }
                }

                machine.LookAfter();
            }
        }
    }
}
