using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Gateway.Hosting;
using Kv.Gateway.S3;
using Kv.Persistence.Io;
using Kv.Persistence.Platform;
using Kv.Persistence.Threading;

namespace Kv.Gateway.Commands.Backups;

/// <summary>The command <c>backups LOCATION</c>: lists, verifies and exports backups. It changes none of them.</summary>
internal sealed class BackupsCommand(IDisk disk, CommandContext context)
{
    private const int Good = 0, Failed = 1, WrongUsage = 2;

    public static CommandDefinition Definition { get; } = new(
        "backups", "Lists and verifies backups, and exports one as a snapshot for etcd's tools.", BackupsArguments.Usage,
        static (arguments, context) => new BackupsCommand(PhysicalDisk.Instance, context).RunAsync(arguments));

    private RestoreReporter Reporter => new(context.Clock, Report, Report);

    /// <returns>The exit code: 1 if a backup is damaged or cannot be read, 2 for a wrong command line.</returns>
    private async Task<int> RunAsync(IReadOnlyList<string> commandLine)
    {
        BackupsArguments arguments;
        try
        {
            arguments = BackupsArguments.Parse(commandLine, context.Clock.GetUtcNow().ToUnixTimeMilliseconds());
        }
        catch (FormatException wrong)
        {
            context.Error.WriteLine(CommandArguments.UsageError(Definition.Name, wrong));
            return WrongUsage;
        }

        var (location, code) = (arguments.Location, Good);
        var exports = arguments.Export.Length > 0;
        BackupKeys keys;
        bool isContinuous;
        try
        {
            keys = BackupKeys.Read(disk, arguments.KeyFile);
            isContinuous = ContinuousRestore.IsAt(disk, location);
            if (!isContinuous && arguments.Point != RestorePoint.Latest && Path.Exists(location))
            {
                return Fail($"--restore-to needs a continuous backup (--backup-to), and {location} is not one");
            }

            if (!exports && !isContinuous)
            {
                var listing = BackupListing.Read(disk, location, keys);
                return Math.Max(Print(listing, location), arguments.Verifies && listing.Lineages.Count == 0 ? Failed : Good);
            }

            if (!exports && disk.DirectoryExists(location))
            {
                code = PrintBesideTimelines(BackupListing.Read(disk, location, keys), location);
            }
        }
        catch (InvalidDataException unusable)
        {
            return Fail(arguments, unusable);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return Fail($"cannot read {location}: {failure.Message}");
        }

        Task<int> WorkAsync(CancellationToken cancel) => exports ? ExportAsync(arguments, keys, isContinuous, cancel) : ListAsync(arguments, keys, cancel);
        return Math.Max(code, await RunUntilSignalAsync(arguments, WorkAsync).ConfigureAwait(false));
    }

    private int Print(BackupListing listing, string directory)
    {
        Print(BackupsText.Lines(listing, directory));
        return listing.Problems.Count == 0 ? Good : Failed;
    }

    /// <summary>A restore from a directory with both kinds takes the continuous backup, so no file is marked.</summary>
    private int PrintBesideTimelines(BackupListing listing, string directory)
    {
        if (listing is { Lineages: [], Problems: [] })
        {
            return Good;
        }

        var unmarked = listing.Lineages.Select(static group => group with { Backups = [.. group.Backups.Select(static one => one with { IsChosen = false })] });
        var ignored = listing.Ignored.Where(static name => TimelineName.TryParse(name) is null);
        var code = Print(listing with { Lineages = [.. unmarked], Refusals = [], Ignored = [.. ignored] }, directory);
        Print(["The directory also has a continuous backup. To restore a scheduled backup, name its file in --restore-from.", ""]);
        return code;
    }

    /// <summary>A signal ends the process only after the temporary files, which hold the data without encryption, are deleted.</summary>
    private async Task<int> RunUntilSignalAsync(BackupsArguments arguments, Func<CancellationToken, Task<int>> work)
    {
        using var stop = new CancellationTokenSource();
        using var signals = new StopSignals((_, _) => stop.Cancel());
        signals.EndInOrder();
        try
        {
            return await work(stop.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is OperationCanceledException or IOException && stop.IsCancellationRequested)
        {
            await signals.Received.ConfigureAwait(false);
            signals.Leave(Good);
            return Failed;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return Fail(arguments, failure);
        }
    }

    private async Task<int> ListAsync(BackupsArguments arguments, BackupKeys keys, CancellationToken cancel)
    {
        var (prefix, named) = TimelineChoice.Split(arguments.Location);
        using var store = arguments.Verifies ? new WaitingStore(ObjectStores.Open(prefix), Reporter) : ObjectStores.Open(prefix);
        var scratch = arguments.Verifies ? Directory.CreateTempSubdirectory("kvactors-verify-") : null;
        try
        {
            using var progress = store is WaitingStore waiting ? await BeginProgressAsync(waiting, named, cancel).ConfigureAwait(false) : null;
            var listing = await ContinuousListing.ReadAsync(
                store, named, arguments.Point, keys,
                timeline => scratch is null ? timeline.ListAsync(cancel) : timeline.VerifyAsync(disk, scratch.FullName, cancel),
                BackgroundExecutor.Threads, cancel).ConfigureAwait(false);
            progress?.Dispose();
            Print(BackupsText.Lines(listing, arguments));
            var hasVerifiedNothing = arguments.Verifies && listing.Timelines.All(static timeline => timeline.Replayed is null);
            return hasVerifiedNothing || listing.Timelines.Any(static timeline => timeline.Problems.Count > 0) ? Failed : Good;
        }
        finally
        {
            scratch?.Delete(recursive: true);
        }
    }

    /// <summary>Expects each object once. The replay reads some again, so the last reports of a verification may have no total.</summary>
    private static async Task<DownloadProgress> BeginProgressAsync(WaitingStore store, TimelineName? named, CancellationToken cancel)
    {
        var names = await Timeline.ListAsync(store, cancel).ConfigureAwait(false);
        var bytes = 0L;
        foreach (var name in names.Where(name => named is null || name == named))
        {
            var objects = await store.ListAsync($"{name}/", after: "", cancel).ConfigureAwait(false);
            bytes += objects.Sum(static entry => entry.Bytes);
        }

        var progress = new DownloadProgress(store);
        progress.Expect(bytes);
        return progress;
    }

    /// <summary>Works in a directory beside the file, so that the file can get its name when it is complete.</summary>
    private async Task<int> ExportAsync(BackupsArguments arguments, BackupKeys keys, bool isContinuous, CancellationToken cancel)
    {
        var file = Path.GetFullPath(arguments.Export);
        if (Path.Exists(file) || Path.GetDirectoryName(file) is not { } parent)
        {
            throw new IOException($"{arguments.Export} already exists: choose another file name");
        }

        if (!disk.DirectoryExists(parent))
        {
            throw new IOException($"the directory {parent} does not exist");
        }

        var scratch = Path.Join(parent, $"kvactors-export-{Guid.NewGuid():N}.tmp");
        disk.CreateDirectory(scratch);
        try
        {
            var partial = Path.Join(scratch, "export.part");
            var report = isContinuous
                ? await ExportStateAsync(arguments, keys, Path.Join(scratch, "state"), partial, cancel).ConfigureAwait(false)
                : ExportFile(arguments, keys, partial, cancel);
            PhysicalDisk.RenameToNew(partial, file);
            disk.SyncDirectory(parent);
            Print(report);
            return Good;
        }
        finally
        {
            HeldFiles.OfSystem.Retry(() => Directory.Delete(scratch, recursive: true));
        }
    }

    /// <summary>Writes a state of a continuous backup.</summary>
    /// <param name="scratch">A directory for the download, which is emptied afterwards.</param>
    /// <returns>The lines to print.</returns>
    private async Task<string[]> ExportStateAsync(BackupsArguments arguments, BackupKeys keys, string scratch, string target, CancellationToken cancel)
    {
        using var restore = await ContinuousRestore
            .FindAsync(arguments.Location, arguments.Point, owner: null, keys, ObjectStores.Open, BackgroundExecutor.Threads, cancel, Reporter)
            .ConfigureAwait(false);
        var state = await restore.RebuildAsync(disk, scratch, cancel).ConfigureAwait(false);
        state.Export(disk, target, cancel);
        var count = BackupsText.Count(state.Root.Kv.Stats.Keys, "key");
        return [.. restore.Warnings, $"exported {restore.Position} of {restore.Backup.Path} to {arguments.Export}: {count}"];
    }

    /// <summary>Writes the content of a scheduled backup.</summary>
    /// <returns>The lines to print.</returns>
    private string[] ExportFile(BackupsArguments arguments, BackupKeys keys, string target, CancellationToken cancel)
    {
        var (backup, damaged) = BackupSearch.Find(disk, arguments.Location, BackupOwner.Unknown, keys);
        using var content = new BackupDisk(disk, keys).Open(backup.Path, DiskOpen.Read);
        using var plain = disk.Open(target, DiskOpen.Create);
        var buffer = new byte[EncryptedFile.ChunkBytes];
        for (var offset = 0L; offset < content.Length; offset += buffer.Length)
        {
            cancel.ThrowIfCancellationRequested();
            var read = content.Read(buffer, offset);
            plain.Write(buffer.AsSpan(0, read), offset);
        }

        plain.Sync();
        var warnings = damaged.Select(static name => $"warning: a newer backup is damaged and was skipped: {name}");
        return [.. warnings, FormattableString.Invariant($"exported revision {backup.Revision} of {backup.Path} to {arguments.Export}")];
    }

    private void Print(IEnumerable<string> lines)
    {
        foreach (var line in lines)
        {
            context.Output.WriteLine(BackupsText.Printable(line));
        }
    }

    private void Report(string line) => context.Error.WriteLine(BackupsText.Printable(line));

    private int Fail(BackupsArguments arguments, Exception failure) =>
        Fail(arguments.Export.Length > 0 ? $"nothing was exported: {failure.Message}" : failure.Message);

    private int Fail(string message)
    {
        Report(message);
        return Failed;
    }
}
