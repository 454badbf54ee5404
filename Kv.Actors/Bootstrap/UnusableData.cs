using System.Text;
using Kv.Actors.Membership;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;

namespace Kv.Actors.Bootstrap;

/// <summary>The marker files of a member that cannot continue with its data, and of a bootstrap that turned out to be a mistake.</summary>
internal static class UnusableData
{
    /// <summary>Has the next start of a member not use its data.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="dataDir">The data directory.</param>
    /// <param name="reason">Why not, for the log.</param>
    public static void Mark(IDisk disk, string dataDir, string reason) => SmallFile.Write(disk, MarkIn(dataDir), Encoding.UTF8.GetBytes(reason));

    /// <summary>Has later starts use the data after all.</summary>
    public static void Unmark(IDisk disk, string dataDir)
    {
        if (disk.FileExists(MarkIn(dataDir)))
        {
            disk.Delete(MarkIn(dataDir));
            disk.SyncDirectory($"{dataDir}/member");
        }
    }

    /// <summary>Returns why the data are not to be used; null if nobody said so.</summary>
    public static string? ReasonIn(IDisk disk, string dataDir) => disk.FileExists(MarkIn(dataDir)) ? Encoding.UTF8.GetString(SmallFile.Read(disk, MarkIn(dataDir))) : null;

    /// <summary>Notes that the member was a learner, until its data are set aside: once the others have put a new id in its place, they no longer tell.</summary>
    public static void NoteLearner(IDisk disk, string dataDir)
    {
        if (!WasLearner(disk, dataDir))
        {
            SmallFile.Write(disk, LearnerNoteIn(dataDir), "it has no vote\n"u8.ToArray());
        }
    }

    /// <summary>Whether that was noted.</summary>
    public static bool WasLearner(IDisk disk, string dataDir) => disk.FileExists(LearnerNoteIn(dataDir));

    /// <summary>Notes that a member without data asks to be admitted. After a crash, its new id must not pass for a learner that an operator has added.</summary>
    public static void NoteRejoining(IDisk disk, string dataDir)
    {
        if (!IsRejoining(disk, dataDir))
        {
            SmallFile.Write(disk, RejoiningNoteIn(dataDir), "it has asked to be admitted\n"u8.ToArray());
        }
    }

    /// <summary>Whether that was noted.</summary>
    public static bool IsRejoining(IDisk disk, string dataDir) => disk.FileExists(RejoiningNoteIn(dataDir));

    /// <summary>Marks this bootstrap as mistaken: the member had lost its data. The next start discards it.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="dataDir">The data directory.</param>
    /// <param name="log">Id of the log that was begun.</param>
    public static void MarkFounding(IDisk disk, string dataDir, Guid log) => SmallFile.Write(disk, FoundingMarkIn(dataDir), Encoding.UTF8.GetBytes($"{log}\n"));

    /// <summary>Whether the last start founded a cluster that the member had been part of, and nobody has brought the member's data back since.</summary>
    public static bool HasFounded(IDisk disk, string dataDir) =>
        disk.FileExists(FoundingMarkIn(dataDir)) && (!disk.FileExists(IdentityFile.PathIn(dataDir)) || (IdentityIn(disk, dataDir)?.Log is { } log && log == FoundedLog(disk, dataDir)));

    /// <summary>Deletes what such a start has left, which holds no more than the member list. Files that were set aside stay, and so do all once somebody has brought the member's data back.</summary>
    /// <returns>Whether there was one.</returns>
    public static bool DiscardFounding(IDisk disk, DataDirectory directory)
    {
        var (mark, identity) = (FoundingMarkIn(directory.Root), IdentityFile.PathIn(directory.Root));
        if (!disk.FileExists(mark))
        {
            return false;
        }

        var isFounding = HasFounded(disk, directory.Root) && !HasOtherLog(disk, directory);
        if (isFounding && disk.FileExists(identity))           // it goes last: a start that a crash interrupted has deleted the others
        {
            foreach (var path in SetAsideData.Current(disk, directory).Where(path => path != mark))
            {
                disk.Delete(path);
            }

            SetAsideData.Sync(disk, directory);
            disk.Delete(identity);
            disk.SyncDirectory($"{directory.Root}/member");
        }

        disk.Delete(mark);
        disk.SyncDirectory($"{directory.Root}/member");
        return isFounding;
    }

    private static string MarkIn(string dataDir) => $"{dataDir}/member/kvactors-unusable";

    private static string LearnerNoteIn(string dataDir) => $"{dataDir}/member/kvactors-learner";

    private static string RejoiningNoteIn(string dataDir) => $"{dataDir}/member/kvactors-rejoining";

    private static string FoundingMarkIn(string dataDir) => $"{dataDir}/member/kvactors-founded";

    private static Guid? FoundedLog(IDisk disk, string dataDir) => Guid.TryParse(Encoding.UTF8.GetString(SmallFile.Read(disk, FoundingMarkIn(dataDir))), out var log) ? log : null;

    /// <summary>Whether there is a segment of another log than the one that was begun with a founding: the log may have a volume of its own.</summary>
    private static bool HasOtherLog(IDisk disk, DataDirectory directory)
    {
        var founded = FoundedLog(disk, directory.Root);
        Span<byte> header = stackalloc byte[SegmentHeader.Bytes];
        foreach (var path in SetAsideData.Current(disk, directory).Where(static path => path.EndsWith(".kvwal", StringComparison.Ordinal)))
        {
            using var file = disk.Open(path, DiskOpen.Read);
            if (SegmentHeader.Read(header[..file.Read(header, 0)], out var segment, out _) is null && segment.LogId != founded)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Reads the identity; null if there is none or it is damaged.</summary>
    public static MemberIdentity? IdentityIn(IDisk disk, string dataDir)
    {
        try
        {
            return IdentityFile.Read(disk, dataDir);
        }
        catch (DamagedFileException)
        {
            return null;                                       // the settings name the members, too
        }
    }
}
