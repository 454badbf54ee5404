using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Simulation.Clients;
using Kv.Testing;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>Abandons all machines of a world, and restores their cluster on empty machines at the same addresses.</summary>
/// <param name="lost">The world that ends. It receives the new world's fingerprint.</param>
internal sealed class RestoredCluster(SimWorld lost, Prng random)
{
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(60);
    private readonly SimBucket _bucket = lost.Bucket!;

    /// <summary>The cluster must serve the state of a point, and back up to a new timeline without changing the old one.</summary>
    public void Check(RestorePoint point, StoreRoot expected)
    {
        lost.Trace?.Write($"all machines are lost, and new ones restore {point}");
        var old = _bucket.Objects.Keys.First().Split('/')[0];
        (_bucket.Stored, _bucket.Deleted) = ((name, _) => Changed(name), Changed);
        var setup = lost.Setup with { Plan = lost.Setup.Plan with { Faults = FaultKinds.None } };
        var members = Enumerable.Range(1, setup.Plan.Members).Select(number => $"\"n{number}={setup.UrlOf(number)}\"");
        var world = new SimWorld(setup, random, lost.Trace)
        {
            Bucket = _bucket,
            UserHocon = $$"""
                kv.cluster {
                  restore-from = "{{MemoryObjectStore.Url}}"
                  restore-to = "{{(point.Time is { } time ? RestorePoint.FormatTime(time) : $"{point.Revision}")}}"
                  restore-members = [{{string.Join(", ", members)}}]
                }
                """,
            ExitedByItself = static (process, why) => throw new ViolationException($"n{process.Machine.Number} exits during the restore: {why}"),
        };
        try
        {
            Serve(world, point, expected);
            BackUp(world);
        }
        finally
        {
            world.Forget();
        }

        lost.Happened(Happening.Stop, (long)world.Fingerprint.Value, world.Fingerprint.Events, 0);
        lost.Count(BackupEvents.RestoredCluster);

        void Changed(string name)
        {
            if (name.StartsWith($"{old}/", StringComparison.Ordinal))
            {
                throw new ViolationException($"a restored cluster has changed {name}, which belongs to its predecessor");
            }
        }
    }

    private void Serve(SimWorld world, RestorePoint point, StoreRoot expected)
    {
        world.Links.Heal();
        foreach (var machine in world.Machines)
        {
            machine.Clock.Offset = new TimeSpan(lost.Timeline.Now);
            machine.Start();
        }

        // Leases begin to expire when the first member serves, so all members are compared at that moment.
        Must(world, () => world.Machines.Any(static machine => machine.IsServing), "does not serve");
        foreach (var machine in world.Machines.Where(static machine => machine.Process?.Node?.PublishedState.Current.AppliedIndex > 0))
        {
            if (LogModel.DataOf(machine.Process!.Node!.PublishedState.Current) is var data && data != LogModel.DataOf(expected))
            {
                throw new ViolationException(
                    $"{RebuildChecker.Rule}: n{machine.Number} serves {point} with\n  {data}\nand the model has\n  {LogModel.DataOf(expected)}");
            }
        }

        Must(world, () => world.Machines.All(static machine => machine.IsServing), "does not serve on all members");
    }

    /// <summary>Writes until the new cluster has swept its timeline. The latest state in the bucket must then be its own.</summary>
    private void BackUp(SimWorld world)
    {
        var caller = new SimCaller(world, 1, random.Fork());
        for (var i = 0; i < 2; i++)
        {
            var write = BackupScenario.WriteAsync(caller, caller.AnyMember());
            Must(world, () => write.IsCompleted, "does not answer");
            world.RunUntil(static () => false, TimeSpan.FromSeconds(5));
        }

        var node = world.Machines[0].Process!.Node!;
        Must(world, () => node.ContinuousBackup.Status!.Newest?.Index == node.PublishedState.Current.AppliedIndex, "does not back up");
        if (RebuildChecker.Rebuild(_bucket, RestorePoint.Latest, LogModel.Describe) is var latest && latest != LogModel.Describe(node.PublishedState.Current))
        {
            throw new ViolationException($"{RebuildChecker.Rule}: the latest state is not that of the restored cluster: {latest}");
        }
    }

    private static void Must(SimWorld world, Func<bool> done, string otherwise)
    {
        if (!world.RunUntil(done, _longestWait))
        {
            throw new ViolationException($"within {_longestWait} the restored cluster {otherwise}");
        }
    }
}
