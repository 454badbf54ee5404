using System.Globalization;
using System.Security.Cryptography;
using Kv.Actors.Node;
using Kv.Gateway.Config;

namespace Kv.Gateway.Hosting;

/// <summary>Saves what the directory of a stopped member holds as a snapshot for etcd's tools, also where the member itself refuses to start: <c>--save-snapshot</c>.</summary>
internal static class SnapshotSaver
{
    /// <summary>Saves it and says so, or why not.</summary>
    /// <param name="options">Name the directories.</param>
    /// <param name="file">The snapshot; must not exist.</param>
    /// <param name="output">Gets one line.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(KvServerOptions options, string file, TextWriter output)
    {
        var copy = $"{file}.data";
        try
        {
            if (File.Exists(file) || Directory.Exists(copy))
            {
                throw new IOException($"{(File.Exists(file) ? file : copy)} exists already: name another file");
            }

            var saved = await StoppedMember.ReadAsync(options, new MemberCopy(copy, SalvagesLog: true), node => SaveAsync(options, node, file)).ConfigureAwait(false);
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
        return string.Create(CultureInfo.InvariantCulture, $"{file} holds what is in {options.DataDir}: revision {root.Kv.CurrentRevision}, {root.Kv.Stats.Keys} keys");
    }

    /// <summary>Writes the database and the SHA-256 that etcd's tools look for behind it; the file has its name once it is complete.</summary>
    private static async Task WriteAsync(KvNode node, string file)
    {
        var half = $"{file}.part";
        await using (var snapshot = await node.OpenSnapshotAsync(CancellationToken.None).ConfigureAwait(false))
        await using (var target = File.Create(half))
        {
            await snapshot.CopyToAsync(target).ConfigureAwait(false);
            target.Position = 0;
            var hash = await SHA256.HashDataAsync(target).ConfigureAwait(false);
            await target.WriteAsync(hash).ConfigureAwait(false);
            target.Flush(flushToDisk: true);
        }

        File.Move(half, file);
    }
}
