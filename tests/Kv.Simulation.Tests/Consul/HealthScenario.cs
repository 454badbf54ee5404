using Kv.Actors.Adapters.Consul;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Consul;

/// <summary>Health checks flap under faults. Then a member dies, and the others must take over its checks until it returns.</summary>
internal static class HealthScenario
{
    private const int Instances = 12;
    private const string Service = "web";

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(2);

    /// <summary>The dead member's lease, an election that restarts that lease, and a few check intervals.</summary>
    private static readonly TimeSpan _takeover = MemberNode.Ttl + TimeSpan.FromSeconds(15);

    /// <summary>Runs the scenario and returns the fingerprint of the run.</summary>
    public static ulong Run(ConsulWorld consul)
    {
        var targets = consul.Targets;
        FlapUnderFaults(consul);
        var owners = ObserveOwners(consul);

        // The victim runs the check that a session depends on. The check fails only after the victim has died.
        var victim = consul.World.Machines[owners["web-0"] - 1];
        LockWithSessionOf(consul, "n1", "web-0");
        victim.Leave();
        targets.IsHealthy = static _ => false;
        consul.ExpectState("the dead member's checks are taken over", _takeover, static kv => RunningMembers(kv) == 2 && AllHave(kv, isHealthy: false));
        consul.ExpectState("the session ends with its check, and its lock is released", TimeSpan.FromSeconds(5), static kv =>
            !Session.List(kv).Any() && ConsulEntry.Find(kv, "leader"u8) is { Meta.Session: "" });
        var survivors = ObserveOwners(consul);
        Require(owners.All(owner => owner.Value == victim.Number || survivors[owner.Key] == owner.Value), "a check moved away from a running member");

        victim.ComeBack();
        targets.IsHealthy = static _ => true;
        consul.ExpectAllServing();
        consul.ExpectState("the member returns and all checks pass", _takeover, static kv => RunningMembers(kv) == 3 && AllHave(kv, isHealthy: true));
        Require(ObserveOwners(consul).All(owner => owners[owner.Key] == owner.Value), "the member did not get its checks back");

        // The check is removed before any other member has taken it over.
        LockWithSessionOf(consul, "n1", "web-0");
        victim.Leave();
        consul.Write("the check is removed", static adapter => adapter.ExternalServices.DeregisterAsync(adapter.Store.Member, "n1", "", "web-0"));
        consul.ExpectState("the session ends with its removed check", TimeSpan.FromSeconds(10), static kv =>
            !Session.List(kv).Any() && ConsulEntry.Find(kv, "leader"u8) is { Meta.Session: "" });
        return consul.World.Fingerprint.Value;
    }

    /// <summary>Runs the checks while members come and go. Those that remain, learners included, must then run all checks and store their results.</summary>
    public static ulong RunWithMembershipChanges(ConsulWorld consul)
    {
        FlapUnderFaults(consul);
        var world = consul.World;
        Require(ObserveOwners(consul).Values.All(owner => world.IsMember(world.Machines[owner - 1])), "a removed member runs a check");
        consul.Targets.IsHealthy = static _ => false;
        consul.ExpectState("all checks fail", 3 * _interval, static kv => AllHave(kv, isHealthy: false));
        return world.Fingerprint.Value;
    }

    /// <summary>Registers the instances, lets their checks flap during the faults, and waits until the catalog is correct again.</summary>
    private static void FlapUnderFaults(ConsulWorld consul)
    {
        var (targets, random) = (consul.Targets, consul.World.Random.Fork());
        for (var i = 0; i < Instances; i++)
        {
            Register(consul, $"web-{i}", consul.World.Machines[i % 3]);
        }

        targets.IsHealthy = _ => random.NextBool(0.7);
        consul.InjectFaults(TimeSpan.FromSeconds(20));
        targets.IsHealthy = static _ => true;
        consul.ExpectState("only the members run, and all checks pass", _takeover, kv => AreRunning(kv, consul.World.Members) && AllHave(kv, isHealthy: true));
    }

    private static bool AreRunning(MvccRoot kv, MemberSet members)
    {
        var running = new ServiceCatalog(kv).Nodes().Where(static node => node.IsRunningMember).Select(static node => node.Node);
        return running.ToHashSet().SetEquals(members.All.Select(static member => member.Name));
    }

    /// <summary>All attempts go to one member. At another, the caller would count as another machine, and might get a second instance.</summary>
    private static void Register(ConsulWorld consul, string id, SimMachine member)
    {
        var check = new CheckDefinition(id, id, CheckDefinition.TcpType, Interval: _interval, Target: $"{id}.invalid:80");
        var service = new ServiceRecord(id, Service, member.Name, $"{id}.invalid", 80, Checks: [check]);
        consul.Write($"{id} is registered", RegisterAsync, member);

        Task<AdapterError?> RegisterAsync(ConsulAdapter adapter) =>
            adapter.Agent.RegisterAsync(adapter.Store.Member, new StoreView(adapter.Store.LocalState, KeyAccess.All), service, replacesChecks: false);
    }

    private static void LockWithSessionOf(ConsulWorld consul, string node, string check)
    {
        var session = new Session(new string('0', Session.IdLength), "", node, TimeSpan.Zero, Session.Releases, "", [], [check]);
        consul.Write("the session is created", adapter => adapter.Sessions.CreateAsync(adapter.Store.Member, session, TimeSpan.Zero));
        consul.Write("the lock is acquired", AcquireAsync);

        async Task<AdapterError?> AcquireAsync(ConsulAdapter adapter)
        {
            var request = KvRequest.Of(new ConsulOperation(ConsulOperation.Lock, [.. "leader"u8], Session: session.Id));
            var response = await adapter.Keys.WriteAsync(adapter.Store.Member, request);
            return response.Ok ? response.Value.Failures.FirstOrDefault()?.Error : response.Error;
        }
    }

    /// <summary>Watches the calls for two intervals, in which exactly one member must run each check. Returns the machine by check id.</summary>
    private static Dictionary<string, int> ObserveOwners(ConsulWorld consul)
    {
        var calls = consul.Targets.Calls;
        consul.Advance(_interval);
        calls.Clear();
        consul.Advance(2 * _interval);
        Require(
            calls.Count == Instances && calls.DistinctBy(static call => call.Check).Count() == Instances,
            $"not one owner for each check: {string.Join(' ', calls)}");
        return calls.ToDictionary(static call => call.Check, static call => call.Machine);
    }

    private static int RunningMembers(MvccRoot kv) => new ServiceCatalog(kv).Nodes().Count(static node => node.IsRunningMember);

    /// <summary>Whether every check has the expected status, and Kv.Client's discovery agrees.</summary>
    private static bool AllHave(MvccRoot kv, bool isHealthy) =>
        new ServiceCatalog(kv).Service(Service)
            .Count(entry => entry.Checks[0].Status == (isHealthy ? CheckDefinition.Passing : CheckDefinition.Critical)) == Instances
        && kv.Count(KeyRange.Prefix($"{CatalogKeys.Discovery}{Service}/")) == (isHealthy ? Instances : 0);

    private static void Require(bool condition, string violation)
    {
        if (!condition)
        {
            throw new ViolationException(violation);
        }
    }
}
