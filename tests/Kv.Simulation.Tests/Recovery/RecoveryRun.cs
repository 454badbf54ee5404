using System.Globalization;
using Kv.Actors.Model;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Recovery;

/// <summary>Runs one seed of <see cref="FaultKinds.Recovery"/>: a bootstrap and several <see cref="Episodes"/>, with checks during and after each.</summary>
internal sealed class RecoveryRun
{
    /// <summary>The start of the message when a member ends that has the data to continue with.</summary>
    public const string StopRule = "a member of the cluster that must continue has stopped";

    private const int EpisodesPerSeed = 4;

    private readonly SimWorld _world;
    private readonly Deployment _deployment;
    private readonly SplitChecker _splits;
    private readonly LastCopyChecker _copies;
    private readonly RecoveryOperator _operator;
    private readonly Episodes _episodes;
    private readonly List<Task> _clients = [];
    private ViolationException? _violation;

    private RecoveryRun(ulong seed, SimPlan plan, Trace? trace)
    {
        var random = new Prng(seed);
        var setup = SimSetup.Draw(seed, plan, random) with { LogLevel = trace is null ? "OFF" : "INFO" };
        _world = new SimWorld(setup, random, trace);
        _world.Links.Heal();
        plan.Plant?.Invoke(_world);
        _deployment = new Deployment(_world, random.Fork());
        trace?.Write($"{setup}; {_deployment}");
        _splits = new SplitChecker(_deployment);
        _copies = new LastCopyChecker(_deployment);
        _operator = new RecoveryOperator(_deployment);
        _episodes = new Episodes(_deployment, _operator, _copies);
        _deployment.Writes.OnAcknowledged = _splits.Acknowledged;
        _deployment.OnExit = CheckExit;
    }

    /// <summary>Runs a seed on the calling thread, which <see cref="SimThread.Run"/> must have started.</summary>
    /// <exception cref="ViolationException">A check failed. The message has the story of the run, and says how to replay it.</exception>
    public static SimReport Run(ulong seed, SimPlan plan, Trace? trace) => new RecoveryRun(seed, plan, trace).Run();

    private SimReport Run()
    {
        var writes = _deployment.Writes;
        _clients.AddRange(_world.Machines.Select(machine => writes.WriteThroughAsync(machine, new SimCaller(_world, machine.Number, _world.Random.Fork()))));
        _deployment.Every(TimeSpan.FromMilliseconds(100), ThrowViolations);
        try
        {
            Finish(_episodes.Bootstrap());
            var episodes = _world.Setup.Plan.Episodes ?? Enumerable.Range(0, EpisodesPerSeed).Select(_ => _episodes.Draw());
            foreach (var episode in episodes.Where(episode => _episodes.WeightOf(episode) > 0))        // lazily: each depends on the cluster by then
            {
                Finish(_episodes.Run(episode));
            }

            _copies.Check();
            ThrowViolations();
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
            writes.Acknowledged.Count, writes.Sent, _world.Links.Counts.Sent, _episodes.SnapshotsSaved, _deployment.Counts);
    }

    /// <summary>Has the operator complete the cluster, and checks the data of all members.</summary>
    private void Finish(Expectation expected)
    {
        _operator.CompleteCluster();
        var acknowledged = _deployment.Writes.Acknowledged.ToList();
        _deployment.Wait(TimeSpan.FromSeconds(1));             // all members apply these writes
        _operator.CheckStillComplete();
        foreach (var service in _deployment.Wanted)
        {
            expected.Check(service.Head!, acknowledged);
            if (!_deployment.Writes.IsComplete(service.State!))
            {
                throw new ViolationException($"{service} does not have exactly the keys of the writes up to {service.Head}");
            }
        }

        if (_episodes.RepairsItself is { } empty && _operator.MovedAside.TryGetValue(empty, out var aside)
            && LastCopyChecker.WritesIn(empty.Machine.Disk, $"{aside}/").Count == 0)
        {
            throw new ViolationException($"a managed member without any write needed the operator: {empty}");
        }
    }

    /// <summary>Called within a turn of the process, where an exception would be taken for the product's.</summary>
    private void CheckExit(SimProcess process, string reason)
    {
        _splits.Exited(process);
        if (_deployment.ServiceOn(process.Machine) is { MustContinue: true } service && (!process.WasHeldUp || service.HasEndedForGood))
        {
            _violation ??= new ViolationException($"{StopRule}: {service}: {reason}");
        }
    }

    private void ThrowViolations()
    {
        if (_violation is not null)
        {
            throw _violation;
        }

        _clients.Find(static client => client.IsFaulted)?.GetAwaiter().GetResult();
    }

    private string Where()
    {
        var exits = _world.Machines.Where(static m => m.LastExit is not null).Select(static m => $"n{m.Number} last exited by itself: {m.LastExit}");
        return string.Create(CultureInfo.InvariantCulture, $"seed {_world.Setup.Seed} at {_world.Timeline.Now / 1e7:F6} s; {_deployment}\n  ")
            + string.Join("\n  ", _deployment.Story.Concat(exits))
            + $"\n  see it again: dotnet run -c Release --project tests/Kv.Simulation.Tests -- replay {_world.Setup.Seed}{_world.Setup.Plan.Arguments}";
    }
}
