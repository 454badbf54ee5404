using System.Globalization;
using System.Security.Cryptography;
using Kv.Actors.Node;
using Kv.Gateway.Config;

namespace Kv.Gateway.Hosting;

/// <summary><c>--save-snapshot</c>: saves a stopped member's data as a snapshot for etcd's tools, even if the member refuses to start.</summary>
internal static class SnapshotSaver
{
    /// <summary>Saves the snapshot and reports the result.</summary>
    /// <param name="options">The member's directories.</param>
    /// <param name="file">The snapshot's path. It must not exist.</param>
    /// <param name="output">Receives one line.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(KvServerOptions options, string file, TextWriter output)
    {
        var copy = $"{file}.data";
        try
        {
            if (File.Exists(file) || Directory.Exists(copy))
            {
                throw new IOException($"{(File.Exists(file) ? file : copy)} already exists: choose another file name");
            }

            var saved = await StoppedMember.ReadAsync(
                options, new MemberCopy(copy, SalvagesLog: true), node => SaveAsync(options, node, file)).ConfigureAwait(false);
            await output.WriteLineAsync(saved).ConfigureAwait(false);
            return 0;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            await output.WriteLineAsync($"no snapshot was saved: {failure.Message}").ConfigureAwait(false);
            return 1;
        }
    }

    private static async Task<string> SaveAsync(KvServerOptions options, KvNode node, string file)
    {
        var root = node.PublishedState.Current;
        await WriteAsync(node, file).ConfigureAwait(false);
        return string.Create(CultureInfo.InvariantCulture, $"saved {options.DataDir} to {file}: revision {root.Kv.CurrentRevision}, {root.Kv.Stats.Keys} keys");
    }

    /// <summary>Writes the database followed by its SHA-256, as etcd's tools expect. The file gets its final name only when it is complete.</summary>
    private static async Task WriteAsync(KvNode node, string file)
    {
        var partial = $"{file}.part";
        await using (var snapshot = await node.OpenSnapshotAsync(CancellationToken.None).ConfigureAwait(false))
        await using (var target = File.Create(partial))
        {
            await snapshot.CopyToAsync(target).ConfigureAwait(false);
            target.Position = 0;
            var hash = await SHA256.HashDataAsync(target).ConfigureAwait(false);
            await target.WriteAsync(hash).ConfigureAwait(false);
            target.Flush(flushToDisk: true);
        }

        File.Move(partial, file);
    }
}
