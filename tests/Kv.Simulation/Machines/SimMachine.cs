using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Raft;
using Kv.Simulation.Checkers;
using Kv.Simulation.Clients;
using Kv.Simulation.ContinuousBackups;
using Kv.Simulation.Faults;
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
    private string? _newCheckpoint;

    public SimMachine(SimWorld world, int number, Prng random)
    {
        World = world;
        Number = number;
        Url = world.Setup.UrlOf(number);
        _random = random;
        Clock = new SimClock(this);
        Segments = new SegmentChecker(this);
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

    /// <summary>
    /// Whether the machine should run a member: from the start for an initial member, and for a spare once a member with its address was added.
    /// </summary>
    public bool IsUsed { get; private set; }

    /// <summary>Whether its current data was told to bootstrap the cluster. Later data joins instead.</summary>
    public bool Founds { get; private set; } = true;

    /// <summary>The machines whose addresses a first start is given: those of the initial members, or of all current members.</summary>
    public IEnumerable<int> InitialMembers => Founds
        ? Enumerable.Range(1, World.Setup.Plan.Members)
        : World.Machines.Where(machine => World.MemberOn(machine) is not null).Select(static machine => machine.Number);

    /// <summary>The member id that its node reported at its start; none until then.</summary>
    public NodeId? Self { get; private set; }

    public SimClock Clock { get; }

    public SimDrive Drive { get; }

    public BucketRoute BucketRoute { get; } = new();

    /// <summary>The process on the machine, if any.</summary>
    public SimProcess? Process { get; private set; }

    /// <summary>Whether its process is paused. Its disk and the network keep running.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Whether its power fails as soon as the current turn ends.</summary>
    public bool IsLosingPower { get; set; }

    /// <summary>The process whose Raft was checked last.</summary>
    public SimProcess? RaftLooked { get; set; }

    /// <summary>The membership that its Raft used at the last check.</summary>
    public ConfState? ConfLooked { get; set; }

    /// <summary>Processes that were started here.</summary>
    public int Starts { get; private set; }

    /// <summary>Why the last process stopped by itself.</summary>
    public string? LastExit { get; private set; }

    /// <summary>Whether bits were flipped on its disk.</summary>
    public bool IsRotten { get; set; }

    /// <summary>The names of the files that <see cref="FileDamage"/> has damaged on its disk. A process may end if its message names one of them.</summary>
    public HashSet<string> DamagedFiles { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether the last damage is in a superseded value that nobody can replace. No process may end because of it.</summary>
    public bool HasHistoryDamage { get; set; }

    /// <summary>Checks the manifests that its processes store.</summary>
    public SegmentChecker Segments { get; }

    /// <summary>The Raft of the last process that had a Raft, which shows what was on disk when that process ended.</summary>
    public RaftCore? LastRaft { get; set; }

    /// <summary>Why its member refuses to start with its remaining data; null if it has not refused.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Its member's commit index when the cluster continued without the entries that a majority lost; null while it agrees with the others.</summary>
    public ulong? LeftBehindAt { get; private set; }

    /// <summary>The last entry before the lost entries.</summary>
    public ulong LeftBehindFrom { get; private set; }

    /// <summary>Client connections to its member while it had entries that the others lost.</summary>
    public HashSet<string> LeftBehindConnections { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether its member has entries that the others lost.</summary>
    public bool IsLeftBehind => LeftBehindAt is not null;

    /// <summary>Whether its member can continue only under a new identity, or with a missing disk.</summary>
    public bool NeedsHelp => Refusal is not null || IsLeftBehind;

    /// <summary>Whether its disk lost data that it has not yet recovered.</summary>
    public bool HasForgotten => Self is { } self && World.Checker is { } checker && checker.HasForgotten(self.Value);

    /// <summary>Whether its member's data has diverged. True until it has rejoined under another id.</summary>
    public bool Differs => _differing is { } member && member == Self;

    /// <summary>The machine whose data directory was copied here and started as a test; null for a normal machine.</summary>
    public SimMachine? Original { get; private set; }

    /// <summary>The member name, which also names its data directory.</summary>
    public string Name => $"n{(Original ?? this).Number}";

    /// <summary>Whether it is kept down, so that no process starts on it.</summary>
    public bool IsAway { get; private set; }

    /// <summary>Whether a process runs and its node has published its attributes to the cluster.</summary>
    public bool IsServing { get; private set; }

    /// <summary>Takes an empty disk and starts a member that joins.</summary>
    public void Install()
    {
        Kill();
        World.Trace?.Write($"n{Number} gets an empty disk, to join");
        World.Happened(Happening.Start, Number, -1, 0);
        (Disk, IsUsed, Founds, Self, IsRotten) = (NewDisk(), true, false, null, false);
        (Refusal, LastRaft, LeftBehindAt) = (null, null, null);
        DamagedFiles.Clear();
        Start();
    }

    /// <summary>Records that its member's data has diverged.</summary>
    public void HasDifferingData() => _differing = Self;

    /// <summary>Marks the machine as wanted by the cluster again.</summary>
    /// <param name="hasNewDisk">Whether its previous volume was deleted.</param>
    public void Use(bool hasNewDisk)
    {
        IsUsed = true;
        if (hasNewDisk && Process is null)
        {
            World.Trace?.Write($"n{Number} has a new disk");
            if (Self is { } previous)
            {
                World.Checker!.Discarded(previous.Value);
            }

            (Disk, Self, LastRaft) = (NewDisk(), null, null);
        }
    }

    /// <summary>Marks the machine as unwanted. Its process is told to stop, and is not restarted.</summary>
    public void EndForGood()
    {
        IsUsed = false;
        if (Process is { Node: null })
        {
            Kill();                                            // a process that has not started yet ends at once
        }

        Stop();
    }

    /// <summary>Records that the disk is back in its state from before the data loss.</summary>
    public void Repaired()
    {
        if (Self is { } self)
        {
            World.Checker?.IsAsItWas(self.Value);
        }

        Refusal = null;
    }

    /// <summary>Records that the cluster continues without entries that a majority lost and this member has.</summary>
    /// <param name="kept">Where that end begins.</param>
    /// <param name="committed">The member's commit index.</param>
    public void LeaveBehind(ulong kept, ulong committed)
    {
        World.Trace?.Write($"n{Number} has log entries up to {committed} that the cluster lost");
        (LeftBehindFrom, LeftBehindAt) = (kept, committed);
        LeftBehindConnections.Add(KvCalls.ConnectionTo(this));
    }

    /// <summary>Records that the member has replaced the lost entries with those of the others.</summary>
    public void IsBack()
    {
        World.Trace?.Write($"n{Number} has discarded the log entries that the cluster lost");
        LeftBehindAt = null;
    }

    /// <summary>Stops using the machine, as its member was removed for good.</summary>
    public void Retire()
    {
        Kill();
        World.Trace?.Write($"n{Number} is decommissioned");
        World.Happened(Happening.Stop, Number, -1, 0);
        IsUsed = false;
    }

    /// <summary>Copies the data directory of a running machine, and starts the copy here.</summary>
    public void StartCopyOf(SimMachine original)
    {
        World.Trace?.Write($"n{Number} gets a copy of n{original.Number}");
        (Disk, Original) = (NewDisk(), original);
        Disk.PutBack(original.Disk.Copy($"/{Name}"), $"/{Name}", asFiles: true);
        Start();
    }

    /// <summary>Stops and deletes the copy that runs here.</summary>
    public void DeleteCopy()
    {
        World.Trace?.Write($"the copy on n{Number} is deleted");
        Original = null;
        Kill();
    }

    /// <summary>Ends its process. No process starts until <see cref="ComeBack"/>.</summary>
    public void Leave()
    {
        IsAway = true;
        World.Trace?.Write($"n{Number} stays down");
        Kill();
    }

    /// <summary>Starts a machine that was kept down.</summary>
    public void ComeBack()
    {
        IsAway = false;
        Start();
    }

    /// <summary>Starts a process with the disk's current data.</summary>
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

    /// <summary>Kills the process (kill -9). The disk keeps everything that was written.</summary>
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

    /// <summary>Stops the process as a service manager does. It may transfer leadership and close its files, and is killed if that takes too long.</summary>
    public void Stop()
    {
        if (Process is not { Node: { } node, IsStopping: false } process)
        {
            return;
        }

        (process.IsStopping, IsServing) = (true, false);
        World.Trace?.Write($"n{Number} is asked to stop");
        process.Queue(() => { _ = node.DisposeAsync().AsTask(); });
        World.Timeline.After(World.Setup.Plan.Faults.HasFlag(FaultKinds.Sizes) ? _longestLeave : _longestStop, () =>
        {
            if (!process.IsGone)
            {
                Kill();
            }
        });
    }

    /// <summary>Cuts the power. The process ends, and any part of the unsynced data may be lost.</summary>
    public void PowerFail()
    {
        World.Trace?.Write($"n{Number} loses power");
        IsLosingPower = false;
        Disk.Crash();
        End(closesConnections: false);
    }

    /// <summary>Pauses the process until <see cref="Resume"/>.</summary>
    public void Pause()
    {
        if (Process is null)
        {
            return;
        }

        (IsPaused, Process.WasHeldUp) = (true, true);
        World.Trace?.Write($"n{Number} is paused");
    }

    /// <summary>Resumes the process, with everything that has arrived meanwhile.</summary>
    public void Resume()
    {
        if (!IsPaused)
        {
            return;
        }

        IsPaused = false;
        World.Trace?.Write($"n{Number} resumes");
    }

    /// <summary>Returns the path of the checkpoint that was renamed since the last call; null if there is none.</summary>
    public string? TakeNewCheckpoint() => Interlocked.Exchange(ref _newCheckpoint, null);

    /// <summary>Checks whether the process, or the whole machine, has stopped by itself.</summary>
    public void LookAfter()
    {
        if (_wrong is not null)
        {
            throw _wrong;
        }

        if (Disk.HasCrashed || IsLosingPower)
        {
            PowerFail();
        }
        else if (Process is { HasStopped: true } stopped)
        {
            // Its actors are gone. The rest, freeing names and the lock, runs on the pool and has no visible effect.
            var error = World.ExitedByItself is null && DamagedFiles.Count == 0 ? null : stopped.StartError;
            var why = stopped.IsStopping ? null : stopped.Refusal ?? error ?? "its start failed";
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

    /// <summary>A process may end by itself only if its disk failed, it was delayed, or it could not join yet. Anything else is a bug.</summary>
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

        if (!HasHistoryDamage && DamagedFiles.Any(name => why.Contains(name, StringComparison.Ordinal)))
        {
            var refuses = !IsServing && Checkers.Refusal.IsClear(why);
            World.Count(refuses ? StorageEvents.RefusalForDamage : StorageEvents.StopForDamage);
            Refusal = refuses && !isManaged ? why : Refusal;   // a managed member gets no help from an operator
            return;
        }

        if ((IsLeftBehind || (HasForgotten && !IsServing)) && Checkers.Refusal.IsClear(why))
        {
            Refusal = why;
            return;
        }

        var joins = !Founds && !Disk.FileExists($"/n{Number}/member/kvactors-member");     // also once more, when it lost everything
        var isRemoved = World.Members.Count > 0 && World.MemberOn(this) is null;           // before it had an identity: it cannot bootstrap its cluster again
        if (IsRotten || joins || isRemoved || process.WasHeldUp || Disk.HasCrashed || Disk.Failures > process.DiskFailures)
        {
            return;
        }

        var disk = HasForgotten
            ? "and does not say what to do about its disk, which lost something"
            : "whose disk has not failed, and should have kept what was synced";
        _wrong ??= new ViolationException($"ended by itself: n{Number}, {disk}: {process.Error ?? why}");
    }

    private SimDisk NewDisk() => new(_random.NextInt(int.MaxValue), _random.NextBool(0.5) ? 512 : 4096) { Observer = Observe };

    /// <summary>Called before each change of the disk.</summary>
    private void Observe(string path, string what, long offset, long length)
    {
        World.Happened(Happening.Disk, Number, Fingerprint.Of(what) ^ Fingerprint.Of(path), (offset << 20) ^ length);
        Segments.Observe(path, what, length);
        if (what == "sync" && path.EndsWith(".kvwal", StringComparison.Ordinal))
        {
            World.Reached(this, WriteStage.LogSync);
            World.Reached(this, WriteStage.LogSynced);         // a cut for this stage takes effect after the turn
        }
        else if (what == "write" && path.EndsWith(StoredFiles.PartSuffix, StringComparison.Ordinal))
        {
            World.ReceivesSegment(this);
        }
        else if (what == "sync directory" && _newCheckpoint is not null)
        {
            World.Reached(this, WriteStage.CheckpointRenamed);
            World.Reached(this, WriteStage.CheckpointStored);
        }
        else if (path.EndsWith(".tmp", StringComparison.Ordinal) && DurableLog.IsCheckpoint(path[..^4]))
        {
            _newCheckpoint = what == "rename" ? path[..^4] : null;
            if (what is "sync" or "rename")
            {
                World.Reached(this, WriteStage.CheckpointWrite);
            }
        }
    }

    private async Task BootAsync(SimProcess process)
    {
        try
        {
            var node = await KvNode.StartAsync(World.Setup.HoconOf(process), new NodeMetrics(new MetricsRegistry()), new HostServices
            {
                Disk = FileSystem ?? World.Bucket?.FileSystemOf(this) ?? Disk,
                OpenObjectStore = World.Bucket is { } bucket ? _ => bucket.Open(process) : null,
                Clock = Clock,
                Executor = new SimWorkers(process),
                Memory = World.Setup.MemoryOf(Number),
                Inspect = core => process.Raft = core,
                Transport = new SimPeerTransport(process),
                Seed = _random.NextULong(),
                ReadStatefulSet = (_, _) => Task.FromResult(
                    new WantedMembers(World.SizeFor(this))
                    {
                        Prefix = "n",
                        First = 1,
                        Pods = World.CountsPods
                            ? World.Machines.Count(static machine => machine.Original is null && (machine.Process is not null || machine.IsUsed))
                            : 0,
                    }),
            });
            process.Node = node;
            World.NodeStarted(process);
            Refusal = null;                                    // it has started over on the present disk: the old disk must not be restored now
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
#pragma warning disable CA1031 // as in the product: any failure of the node's start ends the process with its message
        catch (Exception e)
#pragma warning restore CA1031
        {
            // A node that fails half-way waits for its actor system, which ends on the pool. LookAfter has already seen that its actors are gone.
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
    /// <param name="why">Null if it was told to stop.</param>
    private void Exited(SimProcess process, string? why)
    {
        if (process.IsGone)
        {
            return;
        }

        LastExit = why ?? LastExit;
        World.Trace?.Write($"n{Number} exits: {why ?? "gracefully"}");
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

    /// <param name="closesConnections">Whether peers are notified, as by a kernel that outlives the process.</param>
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
