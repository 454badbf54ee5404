using System.Globalization;
using Kv.Load.Capacity.Loads;

namespace Kv.Load.Capacity;

/// <summary>One kind of load.</summary>
/// <param name="Name">Its name in <c>--rows</c>.</param>
/// <param name="Title">Its name in the table, with the unit.</param>
/// <param name="PerMebibyte">Roughly what etcd serves in one MiB. It only sizes the first steps.</param>
/// <param name="Create">Creates the load from a factory of clients.</param>
internal sealed record CapacityRow(string Name, string Title, double PerMebibyte, Func<Func<LoadClient>, MemoryLoad> Create)
{
    /// <summary>A protobuf message must stay below 2 GiB.</summary>
    private const int LargestBurst = 2000;

    public static IReadOnlyList<CapacityRow> All { get; } =
    [
        new("keys", "keys", 2000, static connect => new KeyLoad(connect())) { EtcdFlags = ShortLog(100) },
        new("versions", "versions", 8000, static connect => new VersionLoad(connect())) { EtcdFlags = ShortLog(100) },
        new("leases", "leases", 1000, static connect => new LeaseLoad(connect())),
        new("connections", "TLS connections", 10, static connect => new ConnectionLoad(connect)) { IsConnections = true },
        new("streams", "streams", 20, static connect => new WatchLoad(connect(), "streams/", watchersPerStream: 1)),
        new("watchers", "watchers", 1000, static connect => new WatchLoad(connect(), "watchers/", watchersPerStream: 1000)),
        new("writes", "writes of 700 kB at once", 0.25, static connect => new WriteBurst(connect())) { IsBurst = true },
        new("list", "one list, MB", 0.25, static connect => new LargeList(connect())) { IsBurst = true, EtcdFlags = ShortLog(20) },
        new("transaction", "one transaction, MB", 0.25, static connect => new LargeTransaction(connect())) { IsBurst = true, EtcdFlags = ShortLog(20) },
        new("event", "one event, MB", 0.25, static connect => new LargeEvent(connect())) { IsBurst = true, EtcdFlags = ShortLog(20) },
    ];

    /// <summary>Whether the load ends with its response. Other loads stay, and each step adds to them.</summary>
    public bool IsBurst { get; private init; }

    /// <summary>Whether each unit is a TLS connection.</summary>
    public bool IsConnections { get; private init; }

    public string[] EtcdFlags { get; private init; } = [];

    public int Typical(int mebibytes) => (int)Math.Ceiling(PerMebibyte * mebibytes);

    /// <summary>The largest amount to try, and the ending if the server takes it.</summary>
    public (int Amount, Ending Ending) Ceiling(int mebibytes)
    {
        if (IsConnections)
        {
            return (MachineConnections(), Ending.ByMachine("file handles or ports"));
        }

        return (IsBurst ? Math.Min(mebibytes, LargestBurst) : int.MaxValue / 2, Ending.ByLoadProgram("its largest load"));
    }

    /// <summary>By default etcd keeps up to 105,000 log entries in memory, whatever their size. With batches, that would be all the data.</summary>
    private static string[] ShortLog(int entries) => [$"--snapshot-count={entries}", "--experimental-snapshot-catchup-entries=1"];

    /// <summary>Leaves a tenth of the file handles and ports for other uses. The servers inherit the limit.</summary>
    private static int MachineConnections()
    {
        var handles = Numbers(File.ReadLines("/proc/self/limits").First(static line => line.StartsWith("Max open files", StringComparison.Ordinal)));
        var ports = Numbers(File.ReadAllText("/proc/sys/net/ipv4/ip_local_port_range"));
        return Math.Min(handles[0], ports[1] - ports[0]) / 10 * 9;
    }

    private static int[] Numbers(string text) =>
        [.. text.Split().Where(static word => word is [>= '0' and <= '9', ..]).Select(static word => int.Parse(word, CultureInfo.InvariantCulture))];
}
