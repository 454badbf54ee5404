using Kv.Actors.ContinuousBackups;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Simulation.ContinuousBackups;

namespace Kv.Simulation.Planted;

/// <summary>Deliberate bugs of the continuous backup.</summary>
internal static class PlantedBackupFaults
{
    /// <summary>All of them.</summary>
    public static IReadOnlyList<PlantedFault> All { get; } =
    [
        new("a backup lacks the changes of leases and users", "a bucket that empties the uploaded entries which create no revision",
            With(static bucket => bucket.Rewrite = (name, content) => WithOnlyRevisions(bucket, name, content)), 5) { Rule = RebuildChecker.Rule },
        new("retention deletes what an older base needs", "a bucket that lists only the newest base", With(ListNewestBase), 1)
        {
            Rule = BucketChecker.RetentionRule,
        },
        new("a backup is verified without reading the bucket", "members that read intact copies of damaged objects",
            With(static bucket => bucket.ShowsDamage = false), 1) { Rule = VerifiedPointChecker.Rule },
    ];

    private static SimPlan With(Action<SimBucket> plant) => SimPlan.Backup with
    {
        Faults = FaultKinds.Backup,
        FaultTime = TimeSpan.FromSeconds(20),
        Plant = world => plant(world.Bucket!),
    };

    private static void ListNewestBase(SimBucket bucket)
    {
        bucket.IsListed = name => !IsBase(name) || !bucket.Objects.Keys.Any(other => IsBase(other) && string.CompareOrdinal(other, name) > 0);

        static bool IsBase(string name) => name.Contains(BackupNames.Bases, StringComparison.Ordinal);
    }

    private static byte[] WithOnlyRevisions(SimBucket bucket, string name, byte[] content)
    {
        if (LogObject.TryParse(name.Split('/', 2)[1], content.Length) is not { } stored)
        {
            return content;
        }

        var (log, writer) = (new LogContent(bucket.PayloadOf(name, content).Span, stored.First), new LogContent.Writer());
        writer.Begin(log.Previous, log.Entries().First().ElectionBefore);
        foreach (var (_, entry, after) in log.Entries())
        {
            var isEmptied = entry.Type == EntryType.Normal && after.Revision == writer.Last.Revision;
            writer.Add(new AppliedEntry(entry.Index, entry.Term, entry.Type, after.Revision, after.Time), isEmptied ? [] : entry.Data.Span);
        }

        using var buffer = writer.Finish();
        ObjectEnvelope.Seal(name, buffer.Whole.Span, bucket.Keys);
        return buffer.Whole.ToArray();
    }
}
