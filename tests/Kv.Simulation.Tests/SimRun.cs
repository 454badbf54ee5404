using System.Runtime.ExceptionServices;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Simulation.Checkers;
using Kv.Simulation.Clients;
using Kv.Simulation.ContinuousBackups;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;
using Kv.Simulation.Recovery;
using Kv.Simulation.Sites;
using Kv.Simulation.ZooKeeper;
using Kv.Testing.History;

namespace Kv.Simulation;

/// <summary>Runs one seed: start, faults while clients work, recovery, and the final checks.</summary>
internal sealed class SimRun
{
    /// <summary>The steps for which the checker searches with the clients' observations alone.</summary>
    private const long StepsWithoutMembers = 1_000_000;

    /// <summary>A member needs up to three proposals to start. A lossy link drops up to 30 % of them, and each is repeated only after 7.5 s.</summary>
    private static readonly TimeSpan _startUp = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan _longestFault = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan _recovery = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan _between = TimeSpan.FromMilliseconds(5);

    private readonly SimWorld _world;
    private readonly Prng _random;
    private readonly InvariantChecker _checker;
    private readonly HistoryRecorder _history;
    private readonly FaultInjector _faults;
    private readonly Hardware _hardware;
    private readonly List<KvCalls> _callers = [];
    private readonly List<WatchClient> _watchers = [];
    private readonly List<LeaseClient> _lessees = [];
    private readonly List<Task> _working = [];
    private readonly List<Task> _watching = [];
    private readonly List<LostEnd> _lost = [];
    private readonly Absences? _absences;
    private readonly BackupScenario? _continuous;
    private readonly ZooScenario? _zooKeeper;
    private readonly SiteScenario? _sites;
    private BackupClient? _backups;
    private bool _workEnds;
    private bool _watchEnds;

    private SimRun(ulong seed, SimPlan plan, Trace? trace)
    {
        _random = new Prng(seed);
        var setup = SimSetup.Draw(seed, plan, _random);
        if (trace is not null)
        {
            setup = setup with { LogLevel = "INFO" };
        }

        _world = new SimWorld(setup, _random, trace);
        trace?.Write(setup.ToString());
        _world.Permissions = plan.Faults.HasFlag(FaultKinds.Users) ? new PermissionChecker() : null;
        _checker = new InvariantChecker();
        _world.Checker = _checker;
        _history = new HistoryRecorder(new WorldClock(_world));
        _faults = new FaultInjector(_world, plan.Faults, _random.Fork(), aimsAtWrites: true);
        _hardware = new Hardware(_world, _random.Fork());
        _absences = plan.Faults.HasFlag(FaultKinds.Absences) ? new Absences(_world, _faults, _random.Fork()) : null;
        _continuous = plan.Faults.HasFlag(FaultKinds.Backup) ? new BackupScenario(_world, _checker, _random.Fork()) : null;
        _zooKeeper = plan.Faults.HasFlag(FaultKinds.ZooKeeper) ? new ZooScenario(_world, _random.Fork()) : null;
        _sites = plan.Faults.HasFlag(FaultKinds.Sites) ? new SiteScenario(_world) : null;
        _checker.LostEnd = (leader, index, kept, lost) =>
        {
            _lost.Add(new LostEnd(_history.Mark(), kept, lost));
            _world.ForgetMembers(index);
            _faults.LeaveBehind(leader, index);
        };
    }

    /// <summary>Runs a seed.</summary>
    /// <param name="seed">The source of all randomness.</param>
    /// <param name="plan">The number of members, the duration and the kinds of faults.</param>
    /// <param name="trace">Receives a readable line for each notable event; null for no trace.</param>
    /// <exception cref="ViolationException">A check failed. The message says how to replay the run.</exception>
    public static SimReport Run(ulong seed, SimPlan plan, Trace? trace = null) =>
        SimThread.Run(() => plan.Faults.HasFlag(FaultKinds.Recovery)
            ? RecoveryRun.Run(seed, plan, trace)
            : new SimRun(seed, plan.ForSeed(seed), trace).Run());

    /// <summary>Returns the condition that members and watchers agree at one moment. A write that has timed out may be applied during the wait.</summary>
    public static Func<bool> WhenSettled(Func<bool> membersAgree, Func<long> revision, IEnumerable<long> watchedRevisions) =>
        () => membersAgree() && watchedRevisions.All(watched => watched >= revision());

    /// <summary>Checks the clients' observations. If that takes more than <paramref name="firstSteps"/>, the members' changes are added.</summary>
    public static CheckResult Decide(RunHistory history, Func<WatchLog> changesOfMembers, long firstSteps)
    {
        var limited = history with { MaxSteps = firstSteps };
        var result = limited.Check();
        if (result.Order.Verdict != Verdict.Undecided)
        {
            return result;
        }

        // Too many unanswered writes could explain the revisions that no watcher saw. The members' changes only narrow the search.
        var narrowed = history with { Watches = [.. history.Watches, changesOfMembers()] };
        return narrowed.Check();
    }

    private SimReport Run()
    {
        try
        {
            Start();
            _faults.Begin();
            _hardware.Vary(() => _workEnds);
            Advance(() => false, _world.Setup.Plan.FaultTime);
            Advance(() => !_faults.IsLasting, _longestFault);
            Recover();
            Check();
            _sites?.AwaitPreferredLeader();
            _continuous?.Finish();
            if (_world.Setup.Plan.Faults.HasFlag(FaultKinds.Full))
            {
                new FullDiskScenario(_world, _random.Fork()).Run();
            }
        }
        catch (ViolationException e)
        {
            throw new ViolationException($"{e.Message}\n{Where()}", e);
        }
        finally
        {
            _world.Forget();
        }

        return new SimReport(
            _world.Setup.Seed, _world.Fingerprint.Value, _world.Fingerprint.Events, new TimeSpan(_world.Timeline.Now),
            _callers.Sum(static c => c.Answers), _history.Count, _world.Links.Counts.Sent, _backups!.Taken, _faults.Counts)
        {
            Served = _world.Served,
            Storage = _world.Storage,
        };
    }

    private void Start()
    {
        _hardware.Install();
        _world.Setup.Plan.Plant?.Invoke(_world);
        if (_absences is not null)
        {
            _absences.Found(Advance, _world.AllServe);
        }
        else
        {
            foreach (var machine in _world.Machines)
            {
                machine.Start();
            }

            if (!Advance(_world.AllServe, _startUp))
            {
                throw new ViolationException($"not all members serve after {_startUp}, while {_world.Links.Loss:P0} of the messages are lost");
            }
        }

        _sites?.AddReplicas();
        var number = 0;
        if (_zooKeeper is not null)
        {
            // The bursts leave gaps between the zxids. The operator compacts, and requests checkpoints and snapshots.
            _backups = new BackupClient(new SimCaller(_world, ++number, _random.Fork()), _checker);
            _working.Add(_backups.RunAsync(() => _workEnds));
            _working.Add(new BurstClient(Caller()).RunAsync(() => _workEnds));
            _working.Add(new AdminClient(Caller()).RunAsync(() => _workEnds));
            _working.AddRange(_zooKeeper.StartClients(() => _workEnds));
            return;
        }

        for (var i = 0; i < 3; i++)
        {
            _working.Add(new KeyClient(Caller()).RunAsync(() => _workEnds));
        }

        var bursts = new BurstClient(Caller());
        _world.WantsLoad = bursts.Begin;
        _working.Add(bursts.RunAsync(() => _workEnds));
        if (_world.Setup.Plan.Faults.HasFlag(FaultKinds.Memory))
        {
            _working.Add(Caller().AskAsync(_world.Machines[0], new KvRequest.Put(MemoryFaults.Key, MemoryFaults.Value)));
            _world.HaveWatchersSeen = revision => _watchers.TrueForAll(watcher => watcher.Reached >= revision);
        }

        if (_world.Setup.Plan.Faults.HasFlag(FaultKinds.Damage))
        {
            // This value makes one segment longer than two chunks of a transfer.
            _working.Add(Caller().AskAsync(_world.Machines[0], new KvRequest.Put("large", new string('v', 10_000))));
        }

        var lessee = new LeaseClient(Caller());
        _lessees.Add(lessee);
        _working.Add(lessee.RunAsync(() => _workEnds));
        _working.Add(new AdminClient(Caller()).RunAsync(() => _workEnds));
        _backups = new BackupClient(new SimCaller(_world, ++number, _random.Fork()), _checker);
        _working.Add(_backups.RunAsync(() => _workEnds));
        foreach (var (key, end) in (ReadOnlySpan<(string, string)>)[("key/", "key0"), ("\0", "\0")])
        {
            var watcher = new WatchClient(new SimCaller(_world, ++number, _random.Fork()), _history, key, end, prevKv: _random.NextBool(0.5));
            _watchers.Add(watcher);
            _watching.Add(watcher.RunAsync(() => _watchEnds));
        }

        if (_world.Setup.Plan.Faults.HasFlag(FaultKinds.Lag))
        {
            var revoker = new LeaseClient(Caller());
            _lessees.Add(revoker);
            _working.Add(revoker.RunRevocationsAsync(() => _workEnds));
        }

        if (_continuous is not null)
        {
            _working.Add(_continuous.RunAsync(() => _workEnds));
        }

        if (_world.Permissions is { } permissions)
        {
            var users = new UserClient(Caller(), Caller(UserClient.Name), permissions);
            _working.Add(users.AdministrateAsync(() => _workEnds));
            _working.Add(users.UseAsync(() => _workEnds));
            _working.Add(users.WatchAsync(() => _workEnds));
        }

        KvCalls Caller(string user = AuthState.Root)
        {
            var calls = new KvCalls(new SimCaller(_world, ++number, _random.Fork()), _history, user);
            _callers.Add(calls);
            return calls;
        }
    }

    /// <summary>
    /// Ends the faults. The cluster must serve, answer pending calls, expire abandoned leases, and bring all members and watchers up to date.
    /// </summary>
    private void Recover()
    {
        _absences?.Leave();
        _faults.End();
        if (_faults.Overload.Delay > TimeSpan.Zero)
        {
            new ProgressChecker(_world).AwaitWrite(_faults.Overload.Delay, Advance);
            _faults.Overload.End();
        }

        if (_absences is not null)
        {
            if (_absences.MustServe)
            {
                Must(() => _world.AllServe() || _absences.WaitsForAbsentLog, $"does not serve without {_absences}");
            }

            _absences.ComeBack(Advance);
        }

        _workEnds = true;
        _world.Trace?.Write("the faults end, clients finish");
        Must(() => _world.AllServe() && _faults.IsMended && _working.TrueForAll(static task => task.IsCompleted), "does not serve and answer");
        _zooKeeper?.AwaitCleanup();
        Must(() => Running().All(static node => node.PublishedState.Current.Leases.Count == 0), "does not end leases that nobody keeps");
        Must(MembersAgree, "does not bring its members to one index");
        Must(() => Running().All(HasRightAlarm), "does not raise or clear the alarm for memory");
        var isSettled = WhenSettled(MembersAgree, Revision, _watchers.Select(static watcher => watcher.Reached));
        Must(isSettled, "does not bring its watchers to its members' revision");
        _world.Trace?.Write($"all members are at revision {Revision()}");
        _watchEnds = true;

        bool MembersAgree() => Same(static root => root.AppliedIndex) && Same(static root => (ulong)root.Kv.CurrentRevision);

        static bool HasRightAlarm(Actors.Node.KvNode node)
        {
            var (root, limit) = (node.PublishedState.Current, node.KeyMemoryLimit);
            return root.Alarms.HasNoMemory ? !limit.HasRoomBeside(root.Kv.Stats) : !limit.IsReachedBy(root.Kv.Stats);
        }

        long Revision() => Running().First().PublishedState.Current.Kv.CurrentRevision;
    }

    private void Check()
    {
        if (_zooKeeper is not null)
        {
            _zooKeeper.Check();                                // etcd's model cannot explain the tree's revisions
            return;
        }

        var leader = Running().First().PublishedState.Current;
        IReadOnlyList<LeaseLog> leases = [.. _lessees.SelectMany(static lessee => lessee.Leases)];
        var whole = _lost.Count == 0 && !_checker.Changes.HasJumps;    // otherwise watches and leases may refer to lost data
        var dense = _checker.Changes.Dense;
        if (_lost.Count > 0 && !_world.HasToldOfLoss && _faults.CanLossBeKnown)
        {
            throw new ViolationException("a majority lost acknowledged writes, and no member has logged it");
        }

        if (_lost.Count > 0 && _world.HasToldOfLoss && !_checker.Changes.HasJumps)
        {
            throw new ViolationException("a member knows that a majority lost acknowledged writes, and their revisions are used again");
        }

        const FaultKinds KeepData = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Stops | FaultKinds.Members | FaultKinds.Full;
        if (_checker.Changes.HasJumps && KeepData.HasFlag(_world.Setup.Plan.Faults))
        {
            throw new ViolationException("the cluster has gone back in time, although no disk has lost or changed anything");
        }

        var history = new RunHistory
        {
            Operations = whole
                ? _history.Operations()
                : [.. SurvivingHistory.Of(_history.Operations(), _lost, IsLeftBehind).Select(dense.Of), .. leases.Select(static lease => lease.Expiry())],
            Watches = whole ? [.. _watchers.Select(static watcher => watcher.Log)] : [_checker.Changes.AsWatch(_history.Mark())],
            Leases = whole ? leases : [],
            Members = [.. _world.Machines.Where(m => m.Process?.Node is not null && _world.IsMember(m)).Select(State).Select(dense.Of)],
            WatchersCaughtUp = true,
            Compactions = _world.Compactions,
            LeasesEndedBy = _history.Mark(),
            LeaseGrace = TimeSpan.FromMinutes(10),
        };
        var result = whole ? Decide(history, () => _checker.Changes.AsWatch(_history.Mark()), StepsWithoutMembers) : history.Check();
        if (!result.Ok)
        {
            throw new ViolationException(result.ToString());
        }

        bool IsLeftBehind(string connection) => _world.Machines.Any(machine => machine.LeftBehindConnections.Contains(connection));

        MemberState State(SimMachine machine)
        {
            var root = machine.Process!.Node!.PublishedState.Current;
            return new MemberState(
                $"n{machine.Number}", root.Kv.CurrentRevision, [.. StateOf.Keys(root.Kv).Select(KvMessages.Of)],
                leader.Kv.CurrentRevision, 0, StateOf.Root(root));
        }
    }

    private void Must(Func<bool> so, string otherwise)
    {
        // Querying all members after every event would be too slow.
        var next = _world.Timeline.Now;
        bool Asked()
        {
            if (_world.Timeline.Now < next)
            {
                return false;
            }

            next = _world.Timeline.Now + _between.Ticks;
            return so();
        }

        if (!Advance(Asked, _recovery))
        {
            throw new ViolationException($"within {_recovery} after the last fault the cluster {otherwise}");
        }
    }

    private bool Advance(Func<bool> done, TimeSpan span) => _world.RunUntil(
        () =>
        {
            ThrowOf(_working);
            ThrowOf(_watching);
            return done();
        },
        span);

    private static void ThrowOf(List<Task> tasks)
    {
        foreach (var task in tasks)
        {
            if (task.IsFaulted)
            {
                ExceptionDispatchInfo.Throw(task.Exception.InnerException!);
            }
        }
    }

    private IEnumerable<Actors.Node.KvNode> Running() =>
        _world.Machines.Where(_world.IsMember).Select(static machine => machine.Process?.Node).OfType<Actors.Node.KvNode>();

    private bool Same(Func<StoreRoot, ulong> of) => Running().Select(node => of(node.PublishedState.Current)).Distinct().Count() == 1;

    private string Where()
    {
        var exits = string.Concat(
            _world.Machines.Where(static m => m.LastExit is not null).Select(static m => $"\n  n{m.Number} last exited by itself: {m.LastExit}"));
        foreach (var machine in _world.Machines)
        {
            if (machine.Process?.Raft is { Log: var log } core)
            {
                exits += $"\n  n{machine.Number} is {core.Role} in term {core.Term}: "
                    + $"last {log.LastIndex}, stable {log.Stable}, committed {log.Committed}, applied {log.Applied}";
            }
        }

        exits += string.Concat(_faults.Accidents.Select(static accident => $"\n  {accident}"));
        return $"seed {_world.Setup.Seed} at {_world.Timeline.Now / 1e7:F6} s of {_world.Setup}{exits}\n"
            + $"  see it again: dotnet run -c Release --project tests/Kv.Simulation.Tests -- replay {_world.Setup.Seed}{_world.Setup.Plan.Arguments}";
    }

    private sealed class WorldClock(SimWorld world) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => world.Timeline.Now;
    }
}
