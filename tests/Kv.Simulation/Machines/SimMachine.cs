using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Raft;
using Kv.Simulation.Clients;
using Kv.Testing;

namespace Kv.Simulation.Machines;

/// <summary>A machine with a disk, a clock and at most one process. It can be started, killed, cut from power, and paused.</summary>
internal sealed class SimMachine
{
    private static readonly TimeSpan _longestBoot = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _longestStop = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan _longestLeave = TimeSpan.FromMinutes(5);
    private readonly Prng _random;
    private ViolationException? _wrong;
    private NodeId? _differing;

    public SimMachine(SimWorld world, int number, Prng random)
    {
        World = world;
        Number = number;
        Url = world.Setup.UrlOf(number);
        _random = random;
        Clock = new SimClock(this);
        Drive = new SimDrive(this, random.Fork());
        Disk = NewDisk();
        IsUsed = number <= world.Setup.Plan.Members;
    }

    public SimWorld World { get; }

    /// <summary>From 1.</summary>
    public int Number { get; }

    /// <summary>Peer URL of any member on this machine.</summary>
    public string Url { get; }

    public SimDisk Disk { get; private set; }

    /// <summary>The file system that its processes see, if that is more than <see cref="Disk"/>.</summary>
    public Persistence.Io.IDisk? FileSystem { get; set; }

    /// <summary>Returns HOCON that overrides the usual settings at a start.</summary>
    public Func<string> Flags { get; set; } = static () => "";

    /// <summary>Whether somebody wants a member on it: a founder's from the start, a spare's once a member with its address was added.</summary>
    public bool IsUsed { get; private set; }

    /// <summary>Whether what is on its disk was told to found the cluster; what is put on it later joins.</summary>
    public bool Founds { get; private set; } = true;

    /// <summary>Machines whose addresses a first start is told of: the founders', or those of all members there are now.</summary>
    public IEnumerable<int> InitialMembers => Founds
        ? Enumerable.Range(1, World.Setup.Plan.Members)
        : World.Machines.Where(machine => World.MemberOn(machine) is not null).Select(static machine => machine.Number);

    /// <summary>Which member it is, as its node said when it had started; none until then.</summary>
    public NodeId? Self { get; private set; }

    public SimClock Clock { get; }

    public SimDrive Drive { get; }

    /// <summary>The process on the machine, if any.</summary>
    public SimProcess? Process { get; private set; }

    /// <summary>Whether its process stands still; its disk and the network do not.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>The process whose Raft a checker looked at last.</summary>
    public SimProcess? RaftLooked { get; set; }

    /// <summary>The membership that its Raft went by when a checker looked last.</summary>
    public ConfState? ConfLooked { get; set; }

    /// <summary>Processes that were started here.</summary>
    public int Starts { get; private set; }

    /// <summary>Why the last process stopped by itself.</summary>
    public string? LastExit { get; private set; }

    /// <summary>Whether bits have turned on its disk.</summary>
    public bool IsRotten { get; set; }

    /// <summary>The Raft of the last process that had one: what it had on disk when it ended.</summary>
    public RaftCore? LastRaft { get; set; }

    /// <summary>Why its member does not start on what its disk has left; null when it has not refused.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The commit index that its member had when the cluster went on without the end of the log, which a majority lost; null while it is with the others.</summary>
    public ulong? LeftBehindAt { get; private set; }

    /// <summary>The last entry before the lost end.</summary>
    public ulong LeftBehindFrom { get; private set; }

    /// <summary>Connections of clients to its member while that had an end of the log that the others lost.</summary>
    public HashSet<string> LeftBehindConnections { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether its member has an end of the log that the others lost.</summary>
    public bool IsLeftBehind => LeftBehindAt is not null;

    /// <summary>Whether its member can only go on as another, or with a disk that is not there.</summary>
    public bool NeedsHelp => Refusal is not null || IsLeftBehind;

    /// <summary>Whether its disk lost something that it has yet to get back.</summary>
    public bool HasForgotten => Self is { } self && World.Checker is { } checker && checker.HasForgotten(self.Value);

    /// <summary>Whether its member's data differ from the others': until it has begun anew under another id.</summary>
    public bool Differs => _differing is { } member && member == Self;

    /// <summary>The machine whose data directory was copied here and started, to try it; null for a machine of its own.</summary>
    public SimMachine? Original { get; private set; }

    /// <summary>The name and data directory of what runs on it.</summary>
    public string Name => $"n{(Original ?? this).Number}";

    /// <summary>Whether it is down until somebody says otherwise: nobody starts a process on it.</summary>
    public bool IsAway { get; private set; }

    /// <summary>Whether a process runs and its node has told the cluster of itself.</summary>
    public bool IsServing { get; private set; }

    /// <summary>Takes an empty disk and starts a member that joins.</summary>
    public void Install()
    {
        Kill();
        World.Trace?.Write($"n{Number} is set up anew, to join");
        World.Happened(Happening.Start, Number, -1, 0);
        (Disk, IsUsed, Founds, Self, IsRotten) = (NewDisk(), true, false, null, false);
        (Refusal, LastRaft, LeftBehindAt) = (null, null, null);
        Start();
    }

    /// <summary>Records that its member's data differ from now on.</summary>
    public void HasDifferingData() => _differing = Self;

    /// <summary>The cluster shall have a member on it again.</summary>
    /// <param name="hasNewDisk">Whether somebody deleted the volume that it had.</param>
    public void Use(bool hasNewDisk)
    {
        IsUsed = true;
        if (hasNewDisk && Process is null)
        {
            World.Trace?.Write($"n{Number} has a new disk");
            (Disk, Self, LastRaft) = (NewDisk(), null, null);
        }
    }

    /// <summary>The cluster shall have no member on it: its process is told to end, and no other begins.</summary>
    public void EndForGood()
    {
        IsUsed = false;
        if (Process is { Node: null })
        {
            Kill();                                            // a process that has not started yet ends at once
        }

        Stop();
    }

    /// <summary>Records that the disk is what it was before it lost data.</summary>
    public void Mended()
    {
        if (Self is { } self)
        {
            World.Checker?.IsAsItWas(self.Value);
        }

        Refusal = null;
    }

    /// <summary>The cluster goes on without the end of the log, which a majority lost and its member has.</summary>
    /// <param name="kept">Where that end begins.</param>
    /// <param name="committed">The member's commit index.</param>
    public void LeaveBehind(ulong kept, ulong committed)
    {
        World.Trace?.Write($"n{Number} has an end of the log, up to {committed}, that the cluster lost");
        (LeftBehindFrom, LeftBehindAt) = (kept, committed);
        LeftBehindConnections.Add(KvCalls.ConnectionTo(this));
    }

    /// <summary>Records that the member has what the others have in place of the lost end.</summary>
    public void IsBack()
    {
        World.Trace?.Write($"n{Number} has given up the end of the log that the cluster lost");
        LeftBehindAt = null;
    }

    /// <summary>Stops using the machine, as its member was removed for good.</summary>
    public void Retire()
    {
        Kill();
        World.Trace?.Write($"n{Number} is given up");
        World.Happened(Happening.Stop, Number, -1, 0);
        IsUsed = false;
    }

    /// <summary>Somebody copies the data directory of a machine that runs, and starts it here.</summary>
    public void StartCopyOf(SimMachine original)
    {
        World.Trace?.Write($"n{Number} gets a copy of n{original.Number}");
        (Disk, Original) = (NewDisk(), original);
        Disk.PutBack(original.Disk.Copy($"/{Name}"), $"/{Name}", asFiles: true);
        Start();
    }

    /// <summary>The copy that runs here is ended and deleted.</summary>
    public void DeleteCopy()
    {
        World.Trace?.Write($"the copy on n{Number} is deleted");
        Original = null;
        Kill();
    }

    /// <summary>Its process ends, and no other begins until <see cref="ComeBack"/>.</summary>
    public void Leave()
    {
        IsAway = true;
        World.Trace?.Write($"n{Number} is away");
        Kill();
    }

    /// <summary>A machine that was away is started.</summary>
    public void ComeBack()
    {
        IsAway = false;
        Start();
    }

    /// <summary>Starts a process on what is on the disk.</summary>
    public void Start()
    {
        if (Process is not null || !(IsUsed || Original is not null) || IsAway)
        {
            return;
        }

        Starts++;
        IsPaused = false;
        if (IsLeftBehind)
        {
            LeftBehindConnections.Add(KvCalls.ConnectionTo(this));
        }

        var process = Process = new SimProcess(this, _random.Fork()) { WasHeldUp = Drive.IsStuck && !World.Setup.Plan.WaitsForDisks };
        World.Happened(Happening.Start, Number, Starts, 0);
        World.Trace?.Write($"n{Number} starts, run {Starts}");
        process.Queue(() => { _ = BootAsync(process); });
        World.Timeline.After(_longestBoot, () =>
        {
            if (process is { IsGone: false, Node: null })
            {
                Exited(process, "it did not start");
            }
        });
    }

    /// <summary>Kill -9: the process is gone, the disk keeps what was written.</summary>
    public void Kill()
    {
        if (Process is null)
        {
            return;
        }

        World.Trace?.Write($"n{Number} killed");
        Disk.Kill();
        End();
    }

    /// <summary>As a service manager does: the process is told to end, hands over and closes what it has; if that takes too long it is killed.</summary>
    public void Stop()
    {
        if (Process is not { Node: { } node, IsStopping: false } process)
        {
            return;
        }

        (process.IsStopping, IsServing) = (true, false);
        World.Trace?.Write($"n{Number} is told to end");
        process.Queue(() => { _ = node.DisposeAsync().AsTask(); });
        World.Timeline.After(World.Setup.Plan.Faults.HasFlag(FaultKinds.Sizes) ? _longestLeave : _longestStop, () =>
        {
            if (!process.IsGone)
            {
                Kill();
            }
        });
    }

    /// <summary>No power: the process is gone, and of what was not synced any part.</summary>
    public void PowerFail()
    {
        World.Trace?.Write($"n{Number} loses power");
        Disk.Crash();
        End(closesConnections: false);
    }

    /// <summary>The process stands still until <see cref="Resume"/>.</summary>
    public void Pause()
    {
        if (Process is null)
        {
            return;
        }

        (IsPaused, Process.WasHeldUp) = (true, true);
        World.Trace?.Write($"n{Number} stands still");
    }

    /// <summary>The process goes on, with everything that has come meanwhile.</summary>
    public void Resume()
    {
        if (!IsPaused)
        {
            return;
        }

        IsPaused = false;
        World.Trace?.Write($"n{Number} goes on");
    }

    /// <summary>Looks whether the process has stopped by itself, or the machine with it.</summary>
    public void LookAfter()
    {
        if (_wrong is not null)
        {
            throw _wrong;
        }

        if (Disk.HasCrashed)
        {
            PowerFail();
        }
        else if (Process is { HasStopped: true } stopped)
        {
            // Its actors are gone. What is left, freeing names and the lock, is done on the pool and changes nothing that anybody sees.
            var why = stopped.IsStopping ? null : stopped.Refusal ?? (World.ExitedByItself is null ? null : stopped.StartError) ?? "its start failed";
            if (why is not null)
            {
                HasReason(stopped, why);
            }

            Exited(stopped, why);
        }
        else if (Process is { IsStopping: false, Node: { Ended.IsCompleted: true } node })
        {
            if (!node.Ended.Result.IsRemoved)
            {
                HasReason(Process, node.Ended.Result.Reason);
            }

            Exited(Process, node.Ended.Result.Reason);
        }
    }

    /// <summary>A process that ends by itself has a disk that failed it, was held up, or could not join yet. Otherwise the fault is its own.</summary>
    private void HasReason(SimProcess process, string why)
    {
        if (World.ExitedByItself is not null || (Original is not null && why.Contains("already runs at", StringComparison.Ordinal)))
        {
            return;
        }

        var isManaged = World.Setup.Plan.Faults.HasFlag(FaultKinds.Managed);
        if (isManaged && (Differs || (HasForgotten && !IsServing)) && why.Contains("its next start", StringComparison.OrdinalIgnoreCase))
        {
            return;
        }

        if ((IsLeftBehind || (HasForgotten && !IsServing)) && Checkers.Refusal.IsClear(why))
        {
            Refusal = why;
            return;
        }

        var joins = !Founds && !Disk.FileExists($"/n{Number}/member/kvactors-member");     // also once more, when it lost everything
        var isRemoved = World.Members.Count > 0 && World.MemberOn(this) is null;           // before it had an identity: it cannot found its cluster again
        if (IsRotten || joins || isRemoved || process.WasHeldUp || Disk.HasCrashed || Disk.Failures > process.DiskFailures)
        {
            return;
        }

        var disk = HasForgotten ? "and does not say what to do about its disk, which lost something" : "whose disk has not failed, and should have kept what was synced";
        _wrong ??= new ViolationException($"ended by itself: n{Number}, {disk}: {process.Error ?? why}");
    }

    private SimDisk NewDisk() => new(_random.NextInt(int.MaxValue), _random.NextBool(0.5) ? 512 : 4096)
    {
        Observer = (path, what, offset, length) => World.Happened(Happening.Disk, Number, Fingerprint.Of(what) ^ Fingerprint.Of(path), (offset << 20) ^ length),
    };

    private async Task BootAsync(SimProcess process)
    {
        try
        {
            var node = await KvNode.StartAsync(World.Setup.HoconOf(process), new NodeMetrics(new MetricsRegistry()), new HostServices
            {
                Disk = FileSystem ?? Disk,
                Clock = Clock,
                Executor = new SimWorkers(process),
                Inspect = core => process.Raft = core,
                Transport = new SimPeerTransport(process),
                Seed = _random.NextULong(),
                ReadStatefulSet = (_, _) => Task.FromResult(new WantedMembers(World.SizeFor(this)) { Prefix = "n", First = 1, Pods = World.CountsPods ? World.Machines.Count(static machine => machine.Original is null && (machine.Process is not null || machine.IsUsed)) : 0 }),
            });
            process.Node = node;
            Refusal = null;                                    // it has begun anew on what there is: nobody may put the old disk under it now
            Self = node.Status.Self;
            var published = await node.PublishAsync();
            if (process.IsStopping)
            {
                return;
            }

            if (published == KvError.None)
            {
                IsServing = true;
                World.Trace?.Write($"n{Number} serves");
            }
            else
            {
                var end = node.Ended is { IsCompleted: true, Result: var ended } ? ended : new NodeExitReason($"it could not be published: {published}");
                if (!end.IsRemoved)
                {
                    HasReason(process, end.Reason);
                }

                Exited(process, end.Reason);
            }
        }
#pragma warning disable CA1031 // as in the product's process: whatever keeps the node from starting ends the process with its message
        catch (Exception e)
#pragma warning restore CA1031
        {
            // A node that fails half-way waits for its actor system, which ends on the pool: LookAfter has seen that its actors are gone.
            if (Environment.CurrentManagedThreadId != World.ThreadId)
            {
                return;
            }

            World.Trace?.Write($"n{Number}: {e}");
            if (!e.Message.StartsWith(NodeExitReason.Removed.Reason, StringComparison.Ordinal))
            {
                HasReason(process, e.Message);
            }

            Exited(process, e.Message);
        }
    }

    /// <param name="process">Which.</param>
    /// <param name="why">Null when it was told to.</param>
    private void Exited(SimProcess process, string? why)
    {
        if (process.IsGone)
        {
            return;
        }

        LastExit = why ?? LastExit;
        World.Trace?.Write($"n{Number} exits: {why ?? "in order"}");
        if (Disk.HasCrashed)
        {
            Disk.Crash();
        }
        else
        {
            if (why is not null)
            {
                World.ExitedByItself?.Invoke(process, why);
            }

            Disk.Kill();
        }

        End();
    }

    /// <param name="closesConnections">Whether others are told, as by the kernel that outlives a process.</param>
    private void End(bool closesConnections = true)
    {
        if (Process is not { } process)
        {
            return;
        }

        World.Happened(Happening.Stop, Number, Starts, 0);
        LastRaft = process.Raft ?? LastRaft;
        Process = null;
        (IsPaused, IsServing) = (false, false);
        process.End();
        if (closesConnections && Self is { } self)
        {
            SimPeerTransport.TellOthersOfEnd(this, self, process.Incarnation);
        }

        World.ProcessEnded(this);
    }
}
