using System.Globalization;

namespace Kv.Testing.Network;

/// <summary>
/// Finds the process at the other end of a loopback connection, so that a proxy knows which member has connected. Linux only; needs no privileges for
/// processes of the same user.
/// </summary>
internal static class SocketOwner
{
    /// <summary>Returns the process that has a socket between the two ports; 0 if there is none.</summary>
    public static int Find(int fromPort, int toPort, IEnumerable<int> processes)
    {
        // A scan takes milliseconds. Members that reconnect all the time would cause hundreds at once, which starve all other tests.
        var inode = SocketDiagnostics.IsSupported ? SocketDiagnostics.InodeOf(fromPort, toPort) : ScanForInode(fromPort, toPort);
        if (inode == 0)
        {
            return 0;
        }

        var name = $"socket:[{inode}]";
        return processes.FirstOrDefault(id => id != 0 && Holds(id, name));
    }

    /// <summary>
    /// Lines of /proc/net/tcp: number, local address, remote address, state, queues, timer, retransmits, user, timeout, inode …; ports in hex.
    /// </summary>
    private static ulong ScanForInode(int fromPort, int toPort)
    {
        var (from, to) = (Ending(fromPort), Ending(toPort));
        foreach (var table in (string[])["/proc/net/tcp", "/proc/net/tcp6"])
        {
            if (!File.Exists(table))
            {
                continue;
            }

            foreach (var line in File.ReadLines(table))
            {
                var fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
                if (fields.Length > 9 && fields[1].EndsWith(from, StringComparison.Ordinal)
                    && fields[2].EndsWith(to, StringComparison.Ordinal) && fields[9] != "0")
                {
                    return ulong.Parse(fields[9], CultureInfo.InvariantCulture);
                }
            }
        }

        return 0;
    }

    private static string Ending(int port) => ":" + port.ToString("X4", CultureInfo.InvariantCulture);

    private static bool Holds(int processId, string socket)
    {
        try
        {
            return Directory.EnumerateFileSystemEntries($"/proc/{processId}/fd").Any(fd => Target(fd) == socket);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return false;                          // the process ended during the scan
        }
    }

    private static string? Target(string link)
    {
        try
        {
            return new FileInfo(link).LinkTarget;
        }
        catch (IOException)
        {
            return null;                           // the descriptor was closed during the scan
        }
    }
}
