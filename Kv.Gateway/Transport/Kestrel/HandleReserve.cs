using System.Net.Sockets;
using Kv.Actors.Metrics;

namespace Kv.Gateway.Kestrel;

/// <summary>The file handles that connections may not use, so that enough remain for the log, checkpoints and peers.</summary>
/// <remarks>
/// Without a free handle, the runtime cannot load an assembly on first use and may abort with "Out of memory.". A member that cannot open
/// its next log segment stops too.
/// The operating system gives each new file or socket the lowest free number, so an accepted socket's number shows how many handles are in use:
/// <code>
///  limit 1024, 128 reserved for connections of clients, 64 for those at the URLs for peers and metrics
///  0 ..................................... 896 ......... 960 ......... 1024
///  files, members, metrics, clients        | members,    | files        |
///                                          | metrics     |
/// </code>
/// </remarks>
/// <param name="Limit">The process's limit of open files; null if there is none.</param>
/// <param name="Reserved">The number of handles that clients may not use.</param>
internal sealed record HandleReserve(long? Limit, long Reserved)
{
    /// <summary>The bounds of the reserve: the needs of a member in a three-member cluster, and of a member in a large one.</summary>
    private const long Least = 32, Most = 512;

    /// <summary>The reserve is the limit divided by this.</summary>
    private const long Part = 8;

    /// <summary>The reserve at the peer and metrics URLs. It is half as large, so that clients are refused first.</summary>
    public HandleReserve ForPeersAndMetrics => this with { Reserved = Reserved / 2 };

    /// <summary>Computes the reserve for this process.</summary>
    public static HandleReserve OfProcess() => Within(MetricsProcess.FileLimit());

    /// <summary>Computes the reserve for a limit.</summary>
    /// <param name="files">The limit of open files: infinity if there is none, NaN if it is unknown.</param>
    public static HandleReserve Within(double files) =>
        double.IsFinite(files) ? new HandleReserve((long)files, Math.Clamp((long)files / Part, Least, Most)) : new HandleReserve(null, 0);

    /// <summary>Whether an accepted socket uses a reserved handle.</summary>
    public bool IsTouchedBy(Socket accepted) => Limit is { } limit && accepted.Handle >= limit - Reserved;
}
