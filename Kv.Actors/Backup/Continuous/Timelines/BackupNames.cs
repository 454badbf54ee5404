using System.Globalization;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Incremental;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The state after one log entry.</summary>
/// <param name="Election">The election that the entry comes from. Two logs with the same index and election are identical up to that index.</param>
/// <param name="Revision">The store's revision.</param>
/// <param name="Time">When the uploading member applied the entry, or a moment later, in milliseconds since 1970.</param>
internal readonly record struct BackupPosition(ulong Index, ulong Election, long Revision, long Time)
{
    /// <summary>The four numbers, as the name of an object begins.</summary>
    public string Text => Invariant($"{Index:x16}-{Election:x}-{Revision:x}-{Time:x}");

    /// <summary>Describes the position for a message.</summary>
    public override string ToString() => Invariant($"revision {Revision} ({RestorePoint.FormatTime(Time)})");
}

/// <summary>The name of a timeline: the top-level folder with the backup of one history.</summary>
/// <param name="Number">0, unless the lineage has lost entries that were already uploaded, because its disks were rolled back.</param>
internal readonly record struct TimelineName(ClusterId Cluster, ulong Lineage, ulong Number)
{
    /// <summary>Parses the name of a folder; null for other names.</summary>
    public static TimelineName? TryParse(string folder) => BackupNames.Numbers(folder) is [var cluster, var lineage, .. var rest]
        && new TimelineName(new ClusterId(cluster), lineage, rest.FirstOrDefault()) is var name && name.ToString() == folder
            ? name
            : null;

    /// <summary>Returns the name of the folder.</summary>
    public override string ToString() => Invariant($"{Cluster.Value:x16}-{Lineage:x16}") + (Number == 0 ? "" : Invariant($"-{Number:x}"));
}

/// <summary>The folder with the segments that one member has uploaded with one key.</summary>
/// <remarks>Only that member adds and deletes them, so a segment cannot be deleted just as another member's base begins to use it.</remarks>
/// <param name="Key">Id of the encryption key; 0 for none.</param>
internal readonly record struct SegmentFolder(NodeId Member, uint Key)
{
    /// <summary>The size of the objects that a segment is split into.</summary>
    public const int PartBytes = 8 << 20;

    /// <summary>The folder within the timeline.</summary>
    public string Path => Invariant($"{BackupNames.Segments}{Member.Value:x}-{Key:x}/");

    /// <summary>Returns the folder of a segment's part; null for other names.</summary>
    public static SegmentFolder? Of(string name) =>
        name.Split('/') is [_, var folder, _] && BackupNames.Numbers(folder) is [var member, var key]
        && new SegmentFolder(new NodeId(member), (uint)key) is var found && name.StartsWith(found.Path, StringComparison.Ordinal)
            ? found
            : null;

    /// <summary>Enumerates the objects of a segment, each with the bytes of the file that it holds.</summary>
    public IEnumerable<SegmentPart> PartsOf(SegmentInfo segment)
    {
        for (var offset = 0L; offset < segment.Bytes; offset += PartBytes)
        {
            yield return new SegmentPart(Invariant($"{Path}{segment.Name}.{offset / PartBytes:x}"), offset, (int)Math.Min(PartBytes, segment.Bytes - offset));
        }
    }
}

/// <summary>An object with a part of a segment's file.</summary>
internal readonly record struct SegmentPart(string Name, long Offset, int Bytes);

/// <summary>A base: the manifest of a checkpoint, from which the log can be replayed.</summary>
/// <param name="Segments">The folder with its segments.</param>
internal sealed record BaseObject(BackupPosition Position, SegmentFolder Segments)
{
    /// <summary>The name within the timeline.</summary>
    public string Name => Invariant($"{BackupNames.Bases}{Position.Text}-{Segments.Member.Value:x}-{Segments.Key:x}.manifest");

    /// <summary>Parses a name within a timeline; null for other names.</summary>
    public static BaseObject? TryParse(string name) =>
        BackupNames.Numbers(Path.GetFileNameWithoutExtension(name)) is [var index, var election, var revision, var time, var member, var key]
        && new BaseObject(new BackupPosition(index, election, (long)revision, (long)time), new SegmentFolder(new NodeId(member), (uint)key)) is var found
        && found.Name == name
            ? found
            : null;

    /// <summary>Returns this base with a time that lists it after an existing base of the same state, whose member's clock may have been ahead.</summary>
    public BaseObject ListedAfter(BaseObject? existing)
    {
        if (existing?.Position.Index != Position.Index || string.CompareOrdinal(Name, existing.Name) > 0)
        {
            return this;
        }

        return this with { Position = Position with { Time = existing.Position.Time + 1 } };
    }
}

/// <summary>An object with consecutive log entries.</summary>
/// <param name="First">Index of the first entry.</param>
/// <param name="Last">The state after the last entry.</param>
/// <param name="Member">The member that uploaded it.</param>
/// <param name="Bytes">The size of the object.</param>
internal sealed record LogObject(ulong First, BackupPosition Last, NodeId Member, long Bytes)
{
    /// <summary>The name within the timeline.</summary>
    public string Name => Invariant($"{FolderOf(Last.Index)}{Last.Text}-{First:x}-{Member.Value:x}.kvlog");

    /// <summary>Returns a name that sorts just before those of the objects that end at an index.</summary>
    public static string NameBefore(ulong index) => Invariant($"{FolderOf(index)}{index:x16}");

    /// <summary>Parses a name within a timeline; null for other names.</summary>
    public static LogObject? TryParse(string name, long bytes) =>
        BackupNames.Numbers(Path.GetFileNameWithoutExtension(name)) is [var index, var election, var revision, var time, var first, var member]
        && new LogObject(first, new BackupPosition(index, election, (long)revision, (long)time), new NodeId(member), bytes) is var found
        && found.Name == name && first > 0 && first <= index
            ? found
            : null;

    /// <summary>Two levels of folders keep the listing of a directory's newest objects cheap.</summary>
    private static string FolderOf(ulong index) => Invariant($"{BackupNames.Log}{index >> 24:x10}/{(index >> 12) & 0xfff:x3}/");
}

/// <summary>The folders of a timeline.</summary>
/// <remarks>
/// All numbers are hexadecimal. The names alone show what can be restored, so no object is ever changed and members need no lock.
/// <code>
///  CLUSTER-LINEAGE/bases/INDEX-ELECTION-REVISION-TIME-MEMBER-KEY.manifest
///  CLUSTER-LINEAGE/checks/…/SEQUENCE-TIME-MEMBER.kvcheck
///  CLUSTER-LINEAGE/log/…/…/INDEX-ELECTION-REVISION-TIME-FIRSTINDEX-MEMBER.kvlog
///  CLUSTER-LINEAGE/segments/MEMBER-KEY/SEGMENT.kvseg.PART
/// </code></remarks>
internal static class BackupNames
{
    /// <summary>The folders within a timeline.</summary>
    public const string Bases = "bases/", Checks = "checks/", Log = "log/", Segments = "segments/";

    /// <summary>Parses hexadecimal numbers that are separated by hyphens; none if the text has another form.</summary>
    public static ulong[] Numbers(string text)
    {
        var parts = text.Split('-');
        var numbers = new ulong[parts.Length];
        for (var i = 0; i < parts.Length; i++)
        {
            if (!ulong.TryParse(parts[i], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out numbers[i]))
            {
                return [];
            }
        }

        return numbers;
    }
}
