using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that only shells use clocks, random numbers, threads and files.</summary>
public partial class ClockAndRandomTests
{
    private static readonly string[] _shellEndings =
        ["Actor.cs", "ActorSetup.cs", "Flow.cs", "Journal.cs", "SnapshotStore.cs", "Serializer.cs", "Extension.cs"];

    /// <summary>Files that are exempt because they interact with the environment, with the APIs that each may use and the reason.</summary>
    private static readonly Dictionary<string, (string[] Allowed, string Why)> _edges = new()
    {
        ["Kv.Persistence/Io/PhysicalDisk.cs"] = (["File", "FileStream"], "the one place where files are opened"),
        ["Kv.Actors/Applications/Persistence/Events/OrderSorter.cs"] =
            (["FileStream"], "a temporary file for a large sort; clients compile it too, and have no IDisk"),
        ["Kv.Actors/Backup/Scheduled/Files/BackupPace.cs"] = (["Task.Delay"], "lets the backup's own thread rest, by the clock that it is given"),
        ["Kv.Actors/Backup/Continuous/Timelines/WaitingStore.cs"] = (["Task.Delay"], "waits between attempts, by the clock that it is given"),
        ["Kv.Persistence/Platform/LockHolder.cs"] = (["File"], "reads the system's list of locks"),
        ["Kv.Persistence/Platform/FileLinks.cs"] = (["File"], "links the files of a stopped member for a command"),
        ["Kv.Persistence/Platform/WindowsFiles.cs"] = (["File"], "the file system's operations on Windows"),
        ["Kv.Persistence/Platform/HeldFiles.cs"] = (["Thread"], "waits inside a file operation, which blocks anyway"),
        ["Kv.Persistence/Io/RemovedFiles.cs"] = (["File", "Thread"], "a part of the file system above: the blocks of removed files, freed at a disk's pace"),
        ["Kv.Persistence/Objects/DirectoryObjectStore.cs"] = (["File", "Guid.NewGuid"], "a directory that other processes share; simulations replace it"),
        ["Kv.Persistence/Io/StorageExceptions.cs"] = (["File"], "a property of that name"),
        ["Kv.Persistence/Threading/BackgroundExecutor.cs"] =
            (["ThreadPool"], "the one place where pool tasks are started, so that a simulation can take it over"),
        ["Kv.Persistence/Threading/ThreadUsage.cs"] = (["Thread"], "an obsolete method that yields the processor"),
        ["Kv.Persistence/Threading/LowPriority.cs"] = (["Thread"], "yields the processor, which changes no result"),
        ["Kv.Persistence/Threading/KeptThreads.cs"] = (["Thread"], "the threads of long pieces of work, which the executor above hands out"),
        ["Kv.Persistence/Wal/WalWriter.cs"] = (["Thread"], "the log's own thread: a sync blocks it and nobody else"),
        ["Kv.Persistence/Wal/WalHousekeeper.cs"] = (["Thread"], "zeroes the next segment behind the writer's back, at low priority"),
        ["Kv.Persistence/Wal/WalLog.cs"] = (["File"], "a tuple element of that name"),
        ["Kv.Actors/Adapters/V2/V2Node.cs"] = (["DateTimeOffset"], "the expiry time in the stored format; it reads no clock"),
        ["Kv.Actors/Adapters/V2/V2Planner.cs"] = (["DateTimeOffset"], "computes an expiry time from the time that a caller gives; it reads no clock"),
        ["Kv.Actors/Applications/AkkaCluster/Clustering/NodeLeases.cs"] =
            (["DateTimeOffset"], "wall time from the TimeProvider that it is given, to notice a machine's sleep"),
        ["Kv.Actors/Applications/AkkaCluster/Clustering/StoreMembership.cs"] =
            (["DateTimeOffset"], "wall time from the TimeProvider that it is given, to measure a machine's sleep"),
        ["Kv.Actors/Backup/Scheduled/Files/BackupFile.cs"] = (["DateTime"], "a date in a file's name; it reads no clock"),
        ["Kv.Actors/Backup/Scheduled/Files/BackupSchedule.cs"] = (["DateTime"], "dates from the TimeProvider that it is given"),
        ["Kv.Actors/Backup/Scheduled/Files/BackupRetention.cs"] = (["DateTime"], "compares dates that a caller gives; it reads no clock"),
        ["Kv.Actors/Backup/Scheduled/Files/BackupSurvey.cs"] = (["DateTime"], "compares dates that a caller gives; it reads no clock"),
        ["Kv.Actors/Backup/Scheduled/Files/BackupListing.cs"] = (["DateTimeOffset"], "a date in a file's name; it reads no clock"),
        ["Kv.Actors/Backup/Scheduled/Files/BackupWriter.cs"] = (["DateTime"], "dates from the TimeProvider that it is given"),
        ["Kv.Actors/Adapters/Consul/Catalog/CatalogChanges.cs"] = (["DateTimeOffset"], "the stored time of a check's result; it reads no clock"),
        ["Kv.Actors/Adapters/Consul/Catalog/CatalogEntries.cs"] = (["DateTimeOffset"], "the stored time of a check's result; it reads no clock"),
        ["Kv.Actors/Adapters/Consul/Catalog/CatalogRecords.cs"] = (["DateTimeOffset"], "the stored time of a check's result; it reads no clock"),
        ["Kv.Actors/Adapters/Shared/StoreClient.cs"] = (["Task.Delay"], "the one place where adapters wait, by the clock that it is given"),
        ["Kv.Actors/Common/Metrics/EtcdCompatibilityMetrics.cs"] = (["ThreadPool"], "the runtime's own figures, read when somebody asks"),
        ["Kv.Actors/Common/Metrics/MetricsProcess.cs"] = (["File", "DateTime", "ThreadPool"], "the process's own figures, read from /proc when somebody asks"),
        ["Kv.Actors/Common/Model/ValuePrefetch.cs"] = (["Environment.TickCount64"], "paces hints to the page cache, which a simulated disk ignores"),
        ["Kv.Actors/Common/Metrics/MetricsInstruments.cs"] = (["Stopwatch"], "turns ticks that a caller took into seconds; it takes none"),
    };

    [GeneratedRegex(
        @"\b(?:DateTime|DateTimeOffset|Stopwatch|Environment\.TickCount(?:64)?|Guid\.NewGuid|new Random|Random\.Shared"
        + @"|Task\.Run|Task\.Delay|Thread|ThreadPool|File|FileStream|Console)\b")]
    private static partial Regex Forbidden { get; }

    [Fact]
    public void Core_files_use_no_clock_randomness_threads_or_files()
    {
        var used = new HashSet<(string, string)>();
        var findings = new List<string>();
        foreach (var file in SourceTree.Of("Kv.Actors").Concat(SourceTree.Of("Kv.Persistence")).Where(static file => !IsShell(file)))
        {
            foreach (Match found in Forbidden.Matches(file.Code))
            {
                if (_edges.TryGetValue(file.Path, out var edge) && edge.Allowed.Contains(found.Value))
                {
                    used.Add((file.Path, found.Value));
                    continue;
                }

                findings.Add($"{file.Path}:{file.LineOf(found.Index)} has {found.Value}");
            }
        }

        Assert.True(findings.Count == 0, SourceTree.Report(
            "Hand in what is needed instead: MonotonicTime or a TimeProvider for time, Prng for chance, a shell for threads and tasks, "
            + "IDisk for files. If the file is an edge by nature, list it in ClockAndRandomTests with the reason:", findings));
        var stale = _edges.SelectMany(static edge => edge.Value.Allowed.Select(word => (edge.Key, word))).Where(allowed => !used.Contains(allowed)).ToList();
        Assert.True(stale.Count == 0, $"Remove these unused exceptions: {string.Join(", ", stale)}");
    }

    [Fact]
    public void Actors_hold_no_locks_and_do_not_block()
    {
        var findings = SourceTree.Of("Kv.Actors").Where(static file => file.Name.EndsWith("Actor.cs", StringComparison.Ordinal))
            .SelectMany(static file => Blocking.Matches(file.Code).Select(found => $"{file.Path}:{file.LineOf(found.Index)} has {found.Value}"))
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("An actor does not lock, wait or sleep: pipe the task back with PipeTo(Self):", findings));
    }

    [GeneratedRegex(@"\block\s*\(|\basync void\b|\.Wait\(\)|\.GetAwaiter\(\)\.GetResult\(\)|\bThread\.Sleep\b|\.Result\b(?=\s*[;,)])")]
    private static partial Regex Blocking { get; }

    private static bool IsShell(SourceFile file) =>
        ActorFolders.Shells.Contains(file.Folder)
        || (file.Folder == "Common/Dispatch"
            && file.Name is not ("ActorLoad.cs" or "ActorPacer.cs" or "BusyActorQueue.cs" or "PacedExecutor.cs" or "PacedTurns.cs"))
        || _shellEndings.Any(ending => file.Name.EndsWith(ending, StringComparison.Ordinal));
}
