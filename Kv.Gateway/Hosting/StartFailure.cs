using Kv.Gateway.Config;
using Kv.Gateway.Platform;

namespace Kv.Gateway.Hosting;

/// <summary>Describes a failed start and names the flag to change, which the exception's message does not.</summary>
internal static class StartFailure
{
    private const string ReadOnly = "read-only file system";

    /// <summary>Returns one line for the log.</summary>
    public static string Describe(Exception failure, KvServerOptions options)
    {
        foreach (var (flag, folder) in new[] { ("--data-dir", options.DataDir), ("--wal-dir", options.WalDir) })
        {
            if (folder is not null && File.Exists(folder))
            {
                return $"{folder} is a file, and a directory is needed: choose another with {flag}";
            }

            if (folder is null || failure is not (IOException or UnauthorizedAccessException)
                || !failure.Message.Contains(Path.GetFullPath(folder), StringComparison.Ordinal))
            {
                continue;
            }

            var wanted = Path.GetFullPath(folder);
            if (failure.Message.Contains(ReadOnly, StringComparison.OrdinalIgnoreCase))
            {
                return $"{wanted} cannot be written because it is on a read-only file system: "
                    + $"remount it for writing, mount a volume there, or choose another directory with {flag}";
            }

            if (failure is UnauthorizedAccessException && !OperatingSystem.IsWindows())
            {
                var (id, refused) = (Libc.UserId(), Existing(failure.Message.Split('\'') is [_, var path, ..] ? path : wanted));
                return $"{refused} belongs to {FileOwner.Find(refused)}, and this process, which runs as user {id}, may not write there: "
                    + $"run chown -R {id} {Existing(wanted)} (for a Kubernetes volume, set fsGroup), or choose another directory with {flag}";
            }
        }

        // The node binds the peer URLs itself and does not know the flags.
        return failure is IOException && failure.Message.StartsWith("listen ", StringComparison.Ordinal)
            && !failure.Message.Contains("--", StringComparison.Ordinal)
            ? $"{failure.Message} (choose another with --listen-peer-urls)"
            : failure.Message;
    }

    /// <summary>Returns the file or directory, or its nearest parent that exists.</summary>
    private static string Existing(string path)
    {
        while (!Path.Exists(path))
        {
            path = Path.GetDirectoryName(path)!;
        }

        return path;
    }
}
