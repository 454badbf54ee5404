using System.Globalization;
using System.Security.Cryptography;
using Kv.Actors.Bootstrap;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Gateway.Config;
using Kv.Persistence.Io;

namespace Kv.Gateway.Hosting;

/// <summary><c>--save-snapshot</c>: saves a stopped member's data as a snapshot for etcd's tools, even if the member refuses to start.</summary>
internal static class SnapshotSaver
{
    /// <summary>The exit code if a snapshot was saved, but lacks damaged values.</summary>
    private const int SalvagedExitCode = 3;

    private const string CrashWarning =
        "warning: this member has no record of a graceful stop. The snapshot has its whole log, as kvactors recover would, "
        + "but the last writes that it served may be only on the other members' disks";

    /// <summary>Saves the snapshot and reports the result.</summary>
    /// <param name="options">The member's directories.</param>
    /// <param name="file">The snapshot's path. It must not exist.</param>
    /// <param name="output">Receives a line for each lost value, and one with the result.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(KvServerOptions options, string file, TextWriter output)
    {
        var copy = $"{file}.data";
        try
        {
            if (Path.Exists(file) || Directory.Exists(copy))
            {
                throw new IOException($"{(Path.Exists(file) ? file : copy)} already exists: choose another file name");
            }

            var (report, exitCode) = await StoppedMember.ReadAsync(
                options, new MemberCopy(copy, SalvagesLog: true), node => SaveAsync(options, node, file)).ConfigureAwait(false);
            await output.WriteLineAsync(report).ConfigureAwait(false);
            return exitCode;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            await output.WriteLineAsync($"no snapshot was saved: {failure.Message}").ConfigureAwait(false);
            return 1;
        }
    }

    private static async Task<(string Report, int ExitCode)> SaveAsync(KvServerOptions options, KvNode node, string file)
    {
        var assumedEqual = node.Setup.Member.Checkpoints.Segments.Lost?.AssumedEqual ?? [];
        var warnings = assumedEqual.Select(static version =>
            $"warning: a transaction compared {LostValues.NameOf(version)} with a value of the same length and checksum. They were taken to be equal");
        var (report, exitCode) = await SaveStateAsync(options, node, file).ConfigureAwait(false);
        return (string.Join('\n', warnings.Append(report)), exitCode);
    }

    private static async Task<(string Report, int ExitCode)> SaveStateAsync(KvServerOptions options, KvNode node, string file)
    {
        var root = node.PublishedState.Current;
        if (node.Setup.Member.Checkpoints.Segments.HasStopped)
        {
            var rest = string.Create(
                CultureInfo.InvariantCulture, $"lost: the writes after revision {root.Kv.CurrentRevision}, because one of them needs a damaged value");
            return ($"{rest}\n{Salvage(options, root, file)}", SalvagedExitCode);
        }

        try
        {
            await using var snapshot = await node.OpenSnapshotAsync(CancellationToken.None).ConfigureAwait(false);
            Write(file, snapshot.CopyTo);
        }
        catch (LostValueException)
        {
            return (Salvage(options, root, file), SalvagedExitCode);
        }

        var saved = string.Create(
            CultureInfo.InvariantCulture, $"saved {options.DataDir} to {file}: revision {root.Kv.CurrentRevision}, {root.Kv.Stats.Keys} keys");
        return (MayLackServedWrites(options, node) ? $"{CrashWarning}\n{saved}" : saved, 0);
    }

    /// <summary>Whether the member may have served writes that were only on the other members' disks.</summary>
    private static bool MayLackServedWrites(KvServerOptions options, KvNode node)
    {
        var hasOtherVoters = node.PublishedState.Current.ConfState.AllVoters.Any(voter => voter != node.Status.Self.Value);
        return hasOtherVoters && !IncarnationFile.HasGracefulStop(PhysicalDisk.Instance, options.DataDir);
    }

    private static string Salvage(KvServerOptions options, StoreRoot root, string file)
    {
        var salvaged = new SalvagedSnapshot(root);
        Write(file, salvaged.WriteTo);
        var summary = string.Create(
            CultureInfo.InvariantCulture,
            $"salvaged {options.DataDir} to {file}: revision {root.Kv.CurrentRevision}, {salvaged.Keys} keys. "
            + $"The snapshot is incomplete: it lacks what is listed above, and its history is compacted to revision {salvaged.CompactRevision}");
        return string.Join('\n', salvaged.Losses.Select(static loss => $"lost: {loss}").Append(summary));
    }

    /// <summary>Writes the database followed by its SHA-256, as etcd's tools expect. The file gets its final name only when it is complete.</summary>
    private static void Write(string file, Action<Stream> writeDatabase)
    {
        var partial = $"{file}.part";
        File.Delete(partial);                                  // only a new file is sure to be readable by its owner alone
        using (var created = PhysicalDisk.Instance.Open(partial, DiskOpen.Create))
        {
            using var target = new DiskStream(created);
            writeDatabase(target);
            target.Position = 0;
            target.Write(SHA256.HashData(target));
            target.Flush();
            created.Sync();
        }

        PhysicalDisk.RenameToNew(partial, file);
    }
}
