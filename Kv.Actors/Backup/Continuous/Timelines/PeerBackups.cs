using Kv.Actors.Membership;
using Kv.Actors.Model;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The latest reports of the other members. They show different settings, and the end of the timeline without a listing. Thread-safe.</summary>
internal sealed class PeerBackups
{
    /// <summary>A report counts for this time. Its sender may have stopped, or have restarted without a backup.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, (BackupReport Report, MonotonicTime Received)> _reports = [];
    private HashSet<string> _listedBases = [];
    private HashSet<ulong> _elsewhere = [];

    /// <summary>Replaces the sender's earlier report.</summary>
    public void Add(BackupReport report, MonotonicTime now)
    {
        lock (_gate)
        {
            _reports[report.Member] = (report, now);
        }
    }

    /// <summary>Returns the reports that still count, in the order of their senders' ids.</summary>
    public List<BackupReport> Current(MonotonicTime now)
    {
        lock (_gate)
        {
            var outdated = _reports.Where(pair => now.Since(pair.Value.Received) >= Lifetime).Select(static pair => pair.Key).ToList();
            outdated.ForEach(member => _reports.Remove(member));
            return [.. _reports.Values.Select(static known => known.Report)];
        }
    }

    /// <summary>Finds members whose location has the same name but other content, such as an unshared directory, or a bucket of another server.</summary>
    /// <param name="reports">The reports from before the listing.</param>
    /// <param name="point">The listing.</param>
    public void Compare(IReadOnlyList<BackupReport> reports, NewestPoint point)
    {
        var listed = point.Bases.Select(static stored => stored.Name).ToHashSet();

        // A base before the oldest listed one may have expired. If the locations differ, the other member then notices.
        var oldest = point.Bases is [var first, ..] ? first.Name : null;
        var comparable = reports.Where(report => report.Timeline == point.Tip.Timeline.ToString() && oldest is not null);
        var unlisted = comparable.Where(report => string.CompareOrdinal(report.Base, oldest) > 0 && !listed.Contains(report.Base!));
        lock (_gate)
        {
            _listedBases = listed;
            _elsewhere = [.. unlisted.Select(static report => report.Member)];
        }
    }

    /// <summary>Returns a sentence for each member that has another location or key than this one.</summary>
    public List<string> FindDisagreements(BackupReport own, MemberSet members, MonotonicTime now)
    {
        var sentences = new List<string>();
        foreach (var report in Current(now))
        {
            if (members.Find(new NodeId(report.Member)) is { } member && Counts(report) && Counts(own) && DescribeDifference(own, report) is { } difference)
            {
                sentences.Add($"member {member.Name} {difference}");
            }
        }

        return sentences;

        // A replica need not take part in the backup.
        bool Counts(BackupReport report) => report.Location.Length > 0 || !members.IsReplica(new NodeId(report.Member));
    }

    /// <summary>Continues a tip with the uploads that other members have reported.</summary>
    /// <returns>Null if the reports do not show the end of the timeline, so that it has to be listed.</returns>
    public TimelineTip? Follow(TimelineTip tip, NodeId self, MonotonicTime now)
    {
        if (tip.Tail is not { } tail)
        {
            return null;
        }

        var timeline = tip.Timeline.ToString();
        var uploads = Current(now).Where(report => report.Timeline == timeline).Select(static report => report.UploadedLog()).ToList();

        // Uploads count only if they continue an object that this member has seen, which proves that both use the same location.
        var continuing = uploads.Find(log => log.Contains(tail));
        if (continuing is null && tail.Member != self)
        {
            return null;
        }

        var followed = continuing is null ? tip : tip.With(continuing.Skip(continuing.IndexOf(tail) + 1));
        var hasOtherUploader = uploads.Exists(log => log is [.., var last] && string.CompareOrdinal(last.Name, followed.Tail!.Name) > 0);
        return hasOtherUploader ? null : followed;
    }

    private static string DescribeLocation(string location) => location.Length == 0 ? "has no --backup-to" : $"backs up to {location}";

    private static string DescribeKey(uint key) => key == BackupKeys.NoKey ? "does not encrypt" : Invariant($"encrypts with the key {key:x8}");

    private string? DescribeDifference(BackupReport own, BackupReport other)
    {
        if (other.Location != own.Location)
        {
            return $"{DescribeLocation(other.Location)}, and this member {DescribeLocation(own.Location)}";
        }

        if (other.Key is { } otherKey && own.Key is { } ownKey && otherKey != ownKey)
        {
            return $"{DescribeKey(otherKey)}, and this member {DescribeKey(ownKey)}";
        }

        lock (_gate)
        {
            var isElsewhere = _elsewhere.Contains(other.Member) && !_listedBases.Contains(other.Base ?? "");
            return isElsewhere ? $"finds other objects in {own.Location} than this member: the directory is not shared, or the endpoints differ" : null;
        }
    }
}
