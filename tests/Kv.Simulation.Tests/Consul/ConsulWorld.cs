using Kv.Actors.Adapters.Consul;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Replication;
using Kv.Simulation.Clients;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Consul;

/// <summary>Simulated members that run Consul's adapter with its actors, as the gateway does.</summary>
internal sealed class ConsulWorld : IHealthLog
{
    /// <summary>The names under which calls are counted in <see cref="SimWorld.Served"/>.</summary>
    public const string AtLearner = "consul: call at a learner", AtOnlyVoter = "consul: call at the only voter";

    private static readonly SimPlan _threeMembers = SimPlan.Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time };
    private static readonly TimeSpan _callTimeout = TimeSpan.FromSeconds(3), _startTimeout = TimeSpan.FromSeconds(90);

    private readonly Dictionary<KvNode, ConsulAdapter> _adapters = [];
    private readonly HashSet<KvNode> _started = [];
    private string? _violation;
    private int _clients;

    private ConsulWorld(ulong seed, SimPlan plan, bool startsActors)
    {
        var random = new Prng(seed);
        World = new SimWorld(SimSetup.Draw(seed, plan, random), random);
        Targets = new FakeTargets(World, random.Fork());
        if (startsActors)
        {
            World.AfterTurn = StartActorsOnceServing;
        }
    }

    public SimWorld World { get; }

    /// <summary>The targets of all health checks.</summary>
    public FakeTargets Targets { get; }

    public TimeSpan Now => new(World.Timeline.Now);

    /// <summary>Starts the members and runs a scenario on the simulation's thread.</summary>
    /// <param name="seed">Determines the whole run.</param>
    /// <param name="scenario">Advances time itself, and throws if a check fails.</param>
    /// <param name="startsActors">False is a planted fault: no member runs the adapter's actors.</param>
    /// <param name="plan">The members and the kinds of faults; null for three members under crashes, partitions and pauses.</param>
    /// <exception cref="ViolationException">A check failed. The message starts with the seed.</exception>
    public static T Run<T>(ulong seed, Func<ConsulWorld, T> scenario, bool startsActors = true, SimPlan? plan = null) => SimThread.Run(() =>
    {
        var consul = new ConsulWorld(seed, plan ?? _threeMembers, startsActors);
        try
        {
            plan?.Plant?.Invoke(consul.World);
            foreach (var machine in consul.World.Machines)
            {
                machine.Start();
            }

            consul.ExpectAllServing();
            if (consul.World.Setup.Plan.Faults.HasFlag(FaultKinds.Members))
            {
                consul.ExpectAllRegistered();                  // the scenarios use their nodes, which stay in the catalog after a removal
            }

            return scenario(consul);
        }
        catch (ViolationException violation)
        {
            throw new ViolationException($"seed {seed}: {violation.Message}", violation);
        }
        finally
        {
            consul.World.Forget();
        }
    });

    /// <summary>Creates the connection of a new client.</summary>
    public SimCaller NewClient() => new(World, ++_clients, World.Random.Fork());

    /// <summary>Calls the adapter of a member, by default a random one.</summary>
    public Task<Reply<T>> CallAsync<T>(SimCaller client, Func<ConsulAdapter, Task<T>> call, SimMachine? to = null) =>
        client.Call(to ?? client.AnyMember(), node =>
        {
            CountCall(node.Status.Raft);
            return call(AdapterOf(node));
        }, _callTimeout);

    /// <summary>Records a violation that a client has seen. The next expectation fails with it.</summary>
    public void Report(string violation) => _violation ??= violation;

    /// <summary>Repeats a write until a member reports success. Without a given member, each attempt goes to a random one.</summary>
    public void Write(string description, Func<ConsulAdapter, Task<AdapterError?>> write, SimMachine? to = null)
    {
        var writing = RepeatAsync(NewClient());
        Expect(description, _startTimeout, () => writing.IsCompletedSuccessfully);

        async Task RepeatAsync(SimCaller client)
        {
            while (await CallAsync(client, write, to) is not { Answered: true, Value: null })
            {
                await client.Sleep(TimeSpan.FromMilliseconds(200));
            }
        }
    }

    /// <summary>Injects the plan's faults for a time, then heals everything and waits until all members serve.</summary>
    public void InjectFaults(TimeSpan time)
    {
        var faults = new FaultInjector(World, World.Setup.Plan.Faults, World.Random.Fork());
        faults.Begin();
        Advance(time);
        faults.End();
        World.Links.KeepsOrder = true;                         // a forwarded write that is overtaken is lost, and only repeated after its timeout
        ExpectAllServing();
    }

    public void Advance(TimeSpan time) => World.RunUntil(static () => false, time);

    /// <summary>Advances time until a condition holds in the state of every running member.</summary>
    public void ExpectState(string description, TimeSpan within, Func<MvccRoot, bool> holds)
    {
        var results = new Dictionary<long, bool>();            // by revision, because the condition is evaluated after every event
        Expect(description, within, () => World.Machines.All(machine => machine.Process?.Node is not { } node || Holds(node.PublishedState.Current.Kv)));

        bool Holds(MvccRoot kv) => results.TryGetValue(kv.CurrentRevision, out var known) ? known : results[kv.CurrentRevision] = holds(kv);
    }

    /// <summary>Advances time until a condition holds.</summary>
    /// <exception cref="ViolationException">It did not hold in time, a violation was reported, or code left the simulation's thread.</exception>
    public void Expect(string description, TimeSpan within, Func<bool> holds)
    {
        var held = World.RunUntil(holds, within);
        if (World.Timeline.Stray is { } stray)
        {
            throw new ViolationException($"code ran outside the simulation's thread:\n{stray}");
        }

        if (_violation is not null || !held)
        {
            throw new ViolationException(_violation ?? $"expected within {within.TotalSeconds} s: {description}");
        }
    }

    public void ExpectAllServing() => Expect("all members serve", _startTimeout, World.AllServe);

    void IHealthLog.ServiceRemoved(string service, string id) => World.Trace?.Write($"{service} {id} is deregistered");

    void IHealthLog.WriteFailed(string key, AdapterError error) => World.Trace?.Write($"the write of {key} failed: {error}");

    void IHealthLog.Failed(Exception failure) => Report($"health checking failed: {failure}");

    private void ExpectAllRegistered() =>
        ExpectState("all members are in the catalog", _startTimeout, kv => new ServiceCatalog(kv).Nodes().Count == World.Setup.Plan.Members);

    private void CountCall(RaftView member)
    {
        if (member.IsLearner || member.IsSoleVoter)
        {
            var name = member.IsLearner ? AtLearner : AtOnlyVoter;
            World.Served[name] = World.Served.GetValueOrDefault(name) + 1;
        }
    }

    private ConsulAdapter AdapterOf(KvNode node)
    {
        if (!_adapters.TryGetValue(node, out var adapter))
        {
            _adapters[node] = adapter = new ConsulAdapter(new StoreClient(() => node, node.Setup.Shared.Clock, CancellationToken.None));
        }

        return adapter;
    }

    private void StartActorsOnceServing(SimProcess process)
    {
        if (process is { Machine.IsServing: true, Node: { } node } && _started.Add(node))
        {
            process.Queue(() => AdapterOf(node).Start($"{process.Machine.Name}.invalid", 8500, Targets.CallerOn(process), this));
        }
    }
}
