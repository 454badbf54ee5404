using Kv.Actors.Adapters.Consul;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Simulation.Clients;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Consul;

/// <summary>Three simulated members that run Consul's adapter with its actors, as the gateway does.</summary>
internal sealed class ConsulWorld : IHealthLog
{
    private static readonly SimPlan _plan = SimPlan.Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time };
    private static readonly TimeSpan _callTimeout = TimeSpan.FromSeconds(3), _startTimeout = TimeSpan.FromSeconds(90);

    private readonly Dictionary<KvNode, ConsulAdapter> _adapters = [];
    private readonly HashSet<KvNode> _started = [];
    private Exception? _failure;
    private int _clients;

    private ConsulWorld(ulong seed, bool startsActors)
    {
        var random = new Prng(seed);
        World = new SimWorld(SimSetup.Draw(seed, _plan, random), random);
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
    /// <exception cref="ViolationException">A check failed. The message starts with the seed.</exception>
    public static T Run<T>(ulong seed, Func<ConsulWorld, T> scenario, bool startsActors = true) => SimRun.OnThread(() =>
    {
        var consul = new ConsulWorld(seed, startsActors);
        try
        {
            foreach (var machine in consul.World.Machines)
            {
                machine.Start();
            }

            consul.ExpectAllServing();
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

    /// <summary>Calls the adapter of a random member.</summary>
    public Task<Reply<T>> CallAsync<T>(SimCaller client, Func<ConsulAdapter, Task<T>> call) =>
        client.Call(client.AnyMember(), node => call(AdapterOf(node)), _callTimeout);

    /// <summary>Repeats a write until a member reports success.</summary>
    public void Write(string description, Func<ConsulAdapter, Task<AdapterError?>> write)
    {
        var writing = RepeatAsync(NewClient());
        Expect(description, _startTimeout, () => writing.IsCompletedSuccessfully);

        async Task RepeatAsync(SimCaller client)
        {
            while (await CallAsync(client, write) is not { Answered: true, Value: null })
            {
                await client.Sleep(TimeSpan.FromMilliseconds(200));
            }
        }
    }

    /// <summary>Injects crashes, partitions and pauses for a time, then heals everything and waits until all members serve.</summary>
    public void InjectFaults(TimeSpan time)
    {
        var faults = new FaultInjector(World, _plan.Faults, World.Random.Fork());
        faults.Begin();
        Advance(time);
        faults.End();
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
    /// <exception cref="ViolationException">It did not hold in time, an actor logged an exception, or code left the simulation's thread.</exception>
    public void Expect(string description, TimeSpan within, Func<bool> holds)
    {
        var held = World.RunUntil(holds, within);
        var violation = World.Timeline.Stray is { } stray ? $"code ran outside the simulation's thread:\n{stray}"
            : _failure is not null ? $"health checking failed: {_failure}"
            : !held ? $"expected within {within.TotalSeconds} s: {description}"
            : null;
        if (violation is not null)
        {
            throw new ViolationException(violation);
        }
    }

    public void ExpectAllServing() => Expect("all members serve", _startTimeout, () => World.Machines.All(static machine => machine.IsServing));

    void IHealthLog.ServiceRemoved(string service, string id) => World.Trace?.Write($"{service} {id} is deregistered");

    void IHealthLog.WriteFailed(string key, AdapterError error) => World.Trace?.Write($"the write of {key} failed: {error}");

    void IHealthLog.Failed(Exception failure) => _failure ??= failure;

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
