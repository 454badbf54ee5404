using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Threading;
using Kv.Testing;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>Rebuilds points from the bucket as it is at one moment, and compares them with the model.</summary>
internal sealed class RebuildChecker(SimWorld world, LogModel model, BucketChecker objects, Prng random)
{
    /// <summary>The start of the message for a wrong state.</summary>
    public const string Rule = "a restore differs from the model";

    /// <summary>Rebuilds a point, and passes its state to a function.</summary>
    /// <param name="damage">Null to read the objects intact.</param>
    /// <exception cref="InvalidDataException">The point is refused.</exception>
    public static T Rebuild<T>(SimBucket bucket, RestorePoint point, Func<StoreRoot, T> read, ObjectDamage? damage = null)
    {
        using var store = new DamagedStore(new MemoryObjectStore(bucket.Objects), damage ?? new ObjectDamage());
        using var restore = ContinuousRestore.FindAsync(
            MemoryObjectStore.Url, point, owner: null, bucket.Keys, _ => store, new InlineExecutor(), CancellationToken.None)
            .GetAwaiter().GetResult();
        return read(restore.RebuildAsync(new SimDisk(0), "/scratch", CancellationToken.None).GetAwaiter().GetResult().Root);
    }

    /// <summary>Draws the latest state, a time, or a revision. Some of them are outside the backup.</summary>
    public RestorePoint Draw() => random.NextInt(6) switch
    {
        0 => RestorePoint.Latest,
        1 or 2 => new RestorePoint(null, model.Time - random.NextInt((int)(world.Timeline.Now / TimeSpan.TicksPerMillisecond))),
        _ => new RestorePoint(1 + random.NextInt((int)model[model.LastIndex].Kv.CurrentRevision + 1), null),
    };

    /// <summary>Checks a point.</summary>
    /// <returns>The index of its state; null if it was rightly refused.</returns>
    public ulong? Check(RestorePoint point)
    {
        ulong index;
        string state;
        try
        {
            (index, state) = Rebuild(world.Bucket!, point, static root => (root.AppliedIndex, LogModel.Describe(root)));
        }
        catch (InvalidDataException refusal)
        {
            world.Trace?.Write($"CHECK {refusal.Message}");
            world.Count(BackupEvents.Refusal);
            return MustBeRestorable(point) ? throw new ViolationException($"a point in the backup is refused: {refusal.Message}") : null;
        }

        world.Trace?.Write($"CHECK {point} is restored as index {index}");
        world.Count(point.Revision is not null ? BackupEvents.RebuiltRevision : point.Time is null ? BackupEvents.RebuiltLatest : BackupEvents.RebuiltTime);
        if (index > model.LastIndex || !IsIndexOf(point, index))
        {
            throw new ViolationException($"{Rule}: {point} gives index {index}, which is another point: {state}");
        }

        return LogModel.Describe(model[index]) is var expected && expected == state
            ? index
            : throw new ViolationException($"{Rule}: {point} gives index {index} with\n  {state}\nand the model has\n  {expected}");
    }

    /// <summary>A revision is the first restorable state that has it. A time has no later entry, and all that every member had applied by then.</summary>
    private bool IsIndexOf(RestorePoint point, ulong index) => point switch
    {
        { Revision: { } revision } => index == FirstWith(revision),
        { Time: { } time } => model.HasClockJumped || (model.CommittedAt(index) <= time && (index == objects.Newest || model.LastAppliedAt(index + 1) > time)),
        _ => index == objects.Newest,
    };

    private bool MustBeRestorable(RestorePoint point)
    {
        if (point.Time is not { } time)
        {
            return point.Revision is { } revision ? FirstWith(revision) > 0 : objects.Restorable.Contains(objects.Newest);
        }

        // From a base before that time, the log must reach an entry that was committed later, or the end.
        var index = objects.Bases.Where(stored => stored.Position.Time <= time).Select(static stored => stored.Position.Index).DefaultIfEmpty().Max();
        while (index < objects.Newest && objects.Restorable.Contains(index) && model.CommittedAt(index) <= time)
        {
            index++;
        }

        return !model.HasClockJumped && objects.Restorable.Contains(index);
    }

    /// <returns>0 for none.</returns>
    private ulong FirstWith(long revision) => objects.Restorable.FirstOrDefault(index => model[index].Kv.CurrentRevision == revision);

    /// <summary>Makes a whole rebuild complete within its call.</summary>
    private sealed class InlineExecutor : BackgroundExecutor
    {
        public override Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel) => Task.FromResult(work());
    }
}
