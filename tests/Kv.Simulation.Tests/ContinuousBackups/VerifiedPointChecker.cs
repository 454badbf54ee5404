using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Settings;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>Restores the points that members report as verified, from the bucket with its damage.</summary>
internal sealed class VerifiedPointChecker(SimWorld world, LogModel model, BucketChecker objects, Prng random)
{
    /// <summary>The start of the message for a point that fails.</summary>
    public const string Rule = "a verified point cannot be restored";

    /// <summary>The time to verify all writes, or to replace a damaged object that has been noticed.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    private readonly HashSet<(long Revision, string Base)> _checked = [];
    private bool _isPaused;

    private SimBucket Bucket => world.Bucket!;

    /// <summary>Checks each reported point once.</summary>
    public void Poll()
    {
        if (_isPaused)
        {
            return;
        }

        foreach (var point in Reported().OfType<VerifiedPoint>())
        {
            // A member that has no news of the bucket may still report a point that has expired.
            var isKept = objects.Bases.Any(stored => stored.Name == point.Base);
            if (isKept && _checked.Add((point.Position.Revision, point.Base)))
            {
                Check(point);
            }
        }
    }

    /// <summary>Waits until all writes are verified, damages the base of that point, and waits until the members have verified another one.</summary>
    public void DamageAndAwaitRepair()
    {
        var committed = model.LastIndex;
        AwaitVerified(committed, "verify all writes");

        var damaged = objects.Bases.MaxBy(static stored => stored.Name, StringComparer.Ordinal)!;
        string[] needed = [damaged.Name, .. objects.PartsOf(damaged)];
        var name = needed[random.NextInt(needed.Length)];
        var kind = random.NextBool(0.5) ? DamageKind.Altered : DamageKind.Archived;
        world.Trace?.Write($"FAULT {name} is {kind}");
        Bucket.Damage.Add($"{objects.Folder}/{name}", kind);

        // Until the next read is due, the members may still report the damaged point.
        _isPaused = true;
        world.RunUntil(static () => false, Bucket.VerifyInterval + Bucket.BaseInterval);
        AwaitVerified(committed, $"replace {name}");
        foreach (var point in Reported())
        {
            Check(point!);
        }

        world.Count(BackupEvents.Repaired);
        Bucket.Damage.Clear();
    }

    private IEnumerable<VerifiedPoint?> Reported() => world.Machines.Where(machine => machine.IsServing && world.IsMember(machine))
        .Select(static machine => machine.Process?.Node?.ContinuousBackup.Status?.Verified);

    private void AwaitVerified(ulong index, string action)
    {
        if (!world.RunUntil(() => Reported().All(point => point?.Position.Index >= index), _patience))
        {
            throw new ViolationException($"within {_patience} the members do not {action}: they report {string.Join(", ", Reported())}");
        }
    }

    private void Check(VerifiedPoint point)
    {
        var revision = point.Position.Revision;
        try
        {
            var (index, state) = RebuildChecker.Rebuild(
                Bucket, new RestorePoint(revision, null), static root => (root.AppliedIndex, LogModel.Describe(root)), Bucket.Damage);
            if (model[index].Kv.CurrentRevision != revision || LogModel.Describe(model[index]) != state)
            {
                throw new ViolationException($"{Rule}: {point} gives index {index} with {state}");
            }
        }
        catch (InvalidDataException refusal)
        {
            throw new ViolationException($"{Rule}: {point}: {refusal.Message}");
        }

        world.Count(BackupEvents.RebuiltVerified);
    }
}
