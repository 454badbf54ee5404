using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;

namespace Kv.Actors.Bootstrap;

/// <summary>Renames a member's data when it is replaced, and puts it back. The files that are set aside together form a numbered set.</summary>
/// <remarks><code>
///  member/snap/….db                   member/snap/….db.set-aside            set 1; set 2 ends in .set-aside-2
///  member/wal/0000000000000001.kvwal  member/wal/0000000000000001.kvwal.set-aside
///  member/kvactors-run                member/kvactors-run.set-aside
///  member/kvactors-member             stays until the next identity replaces it; member/kvactors-member.set-aside is a copy
/// </code></remarks>
internal static class SetAsideData
{
    private const string Suffix = WalDirectory.AsideSuffix;

    /// <summary>Returns the suffix of a set's files.</summary>
    public static string SuffixOf(int set) => set == 1 ? Suffix : string.Create(CultureInfo.InvariantCulture, $"{Suffix}-{set}");

    /// <summary>Lists the numbers of the sets, ascending. The last one is the newest.</summary>
    public static IReadOnlyList<int> Sets(IDisk disk, DataDirectory directory) =>
        [.. Paths(disk, directory).Select(SetOf).Where(static set => set > 0).Distinct().Order()];

    /// <summary>The files in use: checkpoints, log and the member's records, oldest first, without the identity.</summary>
    public static List<string> Current(IDisk disk, DataDirectory directory) => FilesOf(disk, directory, 0);

    /// <summary>Fails unless the disk has room for another copy of the data. Sets that <see cref="DeleteReplicated"/> deletes do not count.</summary>
    /// <exception cref="IOException">It has not; the message says how much is missing.</exception>
    public static void RequireRoom(IDisk disk, DataDirectory directory, Lineage lineage)
    {
        var needed = Bytes(disk, Current(disk, directory));
        var deletable = Bytes(disk, Replicated(disk, directory, lineage));
        var missing = needed - deletable - disk.Space(directory.Root).FreeBytes;
        if (missing > 0)
        {
            throw new IOException(string.Create(
                CultureInfo.InvariantCulture,
                $"the data in {directory.Root} cannot be used, and the disk has no room for the other members' data beside it: "
                    + $"{missing} more bytes have to be free. Nothing was changed"));
        }
    }

    /// <summary>Deletes the sets of a lineage that runs on other members. A set of any other lineage may be its last copy, and stays.</summary>
    public static void DeleteReplicated(IDisk disk, DataDirectory directory, Lineage running)
    {
        foreach (var path in Replicated(disk, directory, running).OrderBy(IsIdentity))     // the identity last, because it names the lineage of the other files
        {
            disk.Delete(path);
        }
    }

    /// <summary>Renames all files but the identity, which the caller has to replace.</summary>
    /// <remarks>
    /// Without an identity, a start after a crash might bootstrap a new cluster. With the old one it finds that the log is missing.
    /// The newest files are renamed first, so that the files left by a crash are recognised as incomplete.
    /// </remarks>
    /// <returns>The number of the new set; 0 if there was nothing to set aside.</returns>
    public static int SetAside(IDisk disk, DataDirectory directory)
    {
        var paths = Current(disk, directory);
        var marker = MarkerIn(directory, DataLayout.SettingAside);
        var set = NumberIn(disk, marker) ?? BeginSet(disk, directory, paths);        // after a crash, the rest joins the same set
        if (set > 0)
        {
            SmallFile.Write(disk, marker, Encoding.ASCII.GetBytes(set.ToString(CultureInfo.InvariantCulture)));
            Rename(disk, directory, paths, set);
            Delete(disk, directory, DataLayout.SettingAside);
        }

        return set;
    }

    /// <summary>Completes a set that a crash has left half set aside.</summary>
    public static void Complete(IDisk disk, DataDirectory directory)
    {
        if (disk.FileExists(MarkerIn(directory, DataLayout.SettingAside)))
        {
            SetAside(disk, directory);
        }
    }

    /// <summary>Runs a command's changes. If a crash interrupts them, a marker keeps the member from starting on the partial result.</summary>
    /// <param name="command">The command, for the message of a refused start.</param>
    /// <param name="set">The set that <c>--put-back</c> has to put back after such a crash; 0 for none.</param>
    /// <param name="change">Makes the changes.</param>
    public static void Exchange(IDisk disk, DataDirectory directory, string command, int set, Action change)
    {
        SmallFile.Write(disk, MarkerIn(directory, DataLayout.Recovering), Encoding.UTF8.GetBytes(FormattableString.Invariant($"{command}\n{set}")));
        change();
        Delete(disk, directory, DataLayout.Recovering);
    }

    /// <summary>Returns the command whose changes a crash has interrupted; null if there is none.</summary>
    public static string? InterruptedCommand(IDisk disk, DataDirectory directory) => ReadCommand(disk, directory)?[0];

    /// <summary>Returns the set that an interrupted command gave to <see cref="Exchange"/>; null if no command was interrupted.</summary>
    public static int? InterruptedSet(IDisk disk, DataDirectory directory) => ReadCommand(disk, directory) switch
    {
        null => null,
        [_, var number] when int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var set) => set,
        _ => 0,
    };

    /// <summary>Lets the member start again after an interrupted command whose set is the data in use.</summary>
    public static void EndInterrupted(IDisk disk, DataDirectory directory) => Delete(disk, directory, DataLayout.Recovering);

    /// <summary>Whether a set has any file other than the copy of the identity.</summary>
    public static bool HasFiles(IDisk disk, DataDirectory directory, int set) => set > 0 && !FilesOf(disk, directory, set).TrueForAll(IsIdentity);

    /// <summary>Returns the number that the files in use would get as a set; 0 if there are none.</summary>
    public static int NextSet(IDisk disk, DataDirectory directory) =>
        Current(disk, directory).Count == 0 ? 0 : Sets(disk, directory).DefaultIfEmpty().Max() + 1;

    /// <summary>The reason to refuse a directory in which a command was interrupted.</summary>
    public static string Interrupted(string command, string dataDir) =>
        $"{command} was interrupted in {DataDirectory.RootOf(dataDir)}: run it again. No data is lost, and kvactors recover --put-back undoes a restore";

    /// <summary>Refuses a directory in which a command was interrupted.</summary>
    /// <exception cref="InvalidDataException">A command was interrupted; the message names it.</exception>
    public static void RefuseInterrupted(IDisk disk, DataDirectory directory)
    {
        if (InterruptedCommand(disk, directory) is { } command)
        {
            throw new InvalidDataException(Interrupted(command, directory.Root));
        }
    }

    /// <summary>Reads the lineage of a set; <see cref="Lineage.None"/> if it is unknown.</summary>
    public static Lineage LineageOf(IDisk disk, DataDirectory directory, int set)
    {
        var path = IdentityFile.PathIn(directory.Root) + SuffixOf(set);
        try
        {
            return disk.FileExists(path) ? MemberIdentity.FromJson(SmallFile.Read(disk, path)).Lineage : Lineage.None;
        }
        catch (Exception unreadable) when (unreadable is JsonException or DamagedFileException)
        {
            return Lineage.None;
        }
    }

    /// <summary>Sets only the log aside, for a member that continues from its checkpoint.</summary>
    public static void SetLogAside(IDisk disk, DataDirectory directory)
    {
        var log = Current(disk, directory).FindAll(IsOfLog);
        Rename(disk, directory, log, BeginSet(disk, directory, log));
    }

    /// <summary>Puts a set back, and sets the files in use aside in its place. After a crash it has to be done again.</summary>
    /// <returns>The number of the new set; 0 for none.</returns>
    public static int PutBack(IDisk disk, DataDirectory directory, int set)
    {
        var marker = MarkerIn(directory, DataLayout.PuttingBack);
        var identity = IdentityFile.PathIn(directory.Root);
        var replaced = 0;
        if (Unfinished(disk, directory) is null)
        {
            if (!disk.FileExists(identity + SuffixOf(set)))
            {
                SmallFile.Write(disk, identity + SuffixOf(set), []);               // release 0.1.0 kept no copy of a damaged identity
            }

            replaced = SetAside(disk, directory);
            SmallFile.Write(disk, marker, Encoding.ASCII.GetBytes(set.ToString(CultureInfo.InvariantCulture)));
        }

        foreach (var path in FilesOf(disk, directory, set))
        {
            disk.Rename(path, path[..^SuffixOf(set).Length]);
        }

        Sync(disk, directory);
        if (disk.FileExists(identity) && SmallFile.Read(disk, identity).Length == 0)
        {
            disk.Delete(identity);                             // the set had none
        }

        Delete(disk, directory, DataLayout.PuttingBack);
        return replaced;
    }

    /// <summary>Returns the set that a crash has left half put back; null for none.</summary>
    public static int? Unfinished(IDisk disk, DataDirectory directory) => NumberIn(disk, MarkerIn(directory, DataLayout.PuttingBack));

    /// <summary>Makes the names in all of a member's folders durable.</summary>
    public static void Sync(IDisk disk, DataDirectory directory)
    {
        foreach (var folder in Folders(directory))
        {
            disk.SyncDirectory(folder);
        }
    }

    /// <summary>Numbers a new set and gives it a copy of the identity; 0 if there are no files for it.</summary>
    private static int BeginSet(IDisk disk, DataDirectory directory, List<string> paths)
    {
        if (paths.Count == 0)
        {
            return 0;
        }

        var set = NextSet(disk, directory);
        var identity = IdentityFile.PathIn(directory.Root);
        SmallFile.Write(disk, identity + SuffixOf(set), disk.FileExists(identity) ? SmallFile.Read(disk, identity) : []);
        return set;
    }

    private static void Rename(IDisk disk, DataDirectory directory, List<string> paths, int set)
    {
        foreach (var path in Enumerable.Reverse(paths))
        {
            disk.Rename(path, path + SuffixOf(set));
        }

        Sync(disk, directory);
    }

    private static List<string> Replicated(IDisk disk, DataDirectory directory, Lineage running) =>
        [.. Sets(disk, directory).Where(set => running.Id != 0 && LineageOf(disk, directory, set).Id == running.Id)
            .SelectMany(set => FilesOf(disk, directory, set))];

    private static List<string> FilesOf(IDisk disk, DataDirectory directory, int set) => [.. Paths(disk, directory).Where(path => SetOf(path) == set)];

    /// <summary>The member's files, including those set aside. The log's directory may also contain unrelated files.</summary>
    private static IEnumerable<string> Paths(IDisk disk, DataDirectory directory)
    {
        foreach (var folder in Folders(directory))
        {
            foreach (var name in disk.List(folder))
            {
                var isOwn = folder == directory.SnapPath || name.StartsWith(DataLayout.Prefix, StringComparison.Ordinal)
                    || name.Contains(".kvwal", StringComparison.Ordinal);
                var stays = name is DataLayout.Format or DataLayout.Created or DataLayout.Identity or DataLayout.ForceDone or DataLayout.LogLock
                    or DataLayout.PuttingBack or DataLayout.SettingAside or DataLayout.Recovering or DataLayout.Key
                    || name.EndsWith(DataDirectory.AsideSuffix, StringComparison.Ordinal);
                if (isOwn && !stays && !name.EndsWith(".tmp", StringComparison.Ordinal) && disk.FileExists($"{folder}/{name}"))
                {
                    yield return $"{folder}/{name}";
                }
            }
        }
    }

    /// <summary>Returns the number of a file's set; 0 for a file in use.</summary>
    private static int SetOf(string path) => Path.GetExtension(path) switch
    {
        Suffix => 1,
        var end when end.StartsWith($"{Suffix}-", StringComparison.Ordinal)
            && int.TryParse(end.AsSpan(Suffix.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var set) && set > 1 => set,
        _ => 0,
    };

    private static bool IsOfLog(string path) => path.Contains(".kvwal", StringComparison.Ordinal) || Path.GetFileName(path) == DataLayout.SyncedEnd;

    private static bool IsIdentity(string path) => Path.GetFileNameWithoutExtension(path) == DataLayout.Identity;

    private static string MarkerIn(DataDirectory directory, string name) => DataLayout.PathOf(directory.Root, name);

    private static string[]? ReadCommand(IDisk disk, DataDirectory directory)
    {
        var marker = MarkerIn(directory, DataLayout.Recovering);
        return disk.FileExists(marker) ? Encoding.UTF8.GetString(SmallFile.Read(disk, marker)).Split('\n') : null;
    }

    private static int? NumberIn(IDisk disk, string marker) =>
        disk.FileExists(marker) && int.TryParse(SmallFile.Read(disk, marker), NumberStyles.None, CultureInfo.InvariantCulture, out var set) ? set : null;

    private static void Delete(IDisk disk, DataDirectory directory, string marker)
    {
        disk.Delete(MarkerIn(directory, marker));
        disk.SyncDirectory($"{directory.Root}/member");
    }

    private static string[] Folders(DataDirectory directory) => [$"{directory.Root}/member", directory.WalPath, directory.SnapPath];

    private static long Bytes(IDisk disk, IEnumerable<string> paths) => paths.Sum(path =>
    {
        using var file = disk.Open(path, DiskOpen.Read);
        return file.Length;
    });
}
