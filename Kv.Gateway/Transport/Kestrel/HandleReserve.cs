using System.Net.Sockets;
using Kv.Actors.Metrics;

namespace Kv.Gateway.Kestrel;

/// <summary>The file handles that connections may not take, so that the log, checkpoints and other members always have theirs.</summary>
/// <remarks>
/// Without a free handle the runtime cannot load the code of a call that is made for the first time, and may end the process with "Out of memory."; a member that
/// cannot open its next segment of the log ends too.
/// A system gives a new file or socket the lowest free number. So the number of an accepted socket says how many handles are in use, whatever they are used for:
/// <code>
///  limit 1024, 128 reserved for connections of clients, 64 for those at the URLs for peers and metrics
///  0 ..................................... 896 ......... 960 ......... 1024
///  files, members, metrics, clients        | members,    | files        |
///                                          | metrics     |
/// </code>
/// </remarks>
/// <param name="Limit">Handles that the process may have; null without a limit.</param>
/// <param name="Reserved">Those of them that no client may take.</param>
internal sealed record HandleReserve(long? Limit, long Reserved)
{
    /// <summary>Bounds of the reserve: what a member of three needs beside its clients once it runs, and what a large one may.</summary>
    private const long Least = 32, Most = 512;

    /// <summary>A part of so many is reserved.</summary>
    private const long Part = 8;

    /// <summary>The reserve for other members and at the URLs for metrics: half of that for clients, who are turned away first.</summary>
    public HandleReserve ForPeersAndMetrics => this with { Reserved = Reserved / 2 };

    /// <summary>Reserves handles of this process.</summary>
    public static HandleReserve OfProcess() => Within(MetricsProcess.FileLimit());

    /// <summary>Divides the handles of a process.</summary>
    /// <param name="files">Its limit of open files; infinity without one, NaN when it is not known.</param>
    public static HandleReserve Within(double files) => double.IsFinite(files) ? new HandleReserve((long)files, Math.Clamp((long)files / Part, Least, Most)) : new HandleReserve(null, 0);

    /// <summary>Whether a socket that was accepted takes a handle of the reserve.</summary>
    public bool IsTouchedBy(Socket accepted) => Limit is { } limit && accepted.Handle >= limit - Reserved;
}
