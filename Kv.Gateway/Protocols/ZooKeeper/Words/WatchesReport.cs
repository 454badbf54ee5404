using Kv.Actors.Adapters.ZooKeeper.Connections;
using static Kv.Gateway.ZooKeeper.Words.ReportText;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>The replies to <c>wchs</c>, <c>wchc</c> and <c>wchp</c>: the watches of all kinds on this member.</summary>
internal static class WatchesReport
{
    public static IEnumerable<string> Totals(Dispatcher dispatcher)
    {
        var watches = dispatcher.Watches;
        return [Line($"{watches.WatcherCount} connections watching {watches.PathCount} paths"), Line($"Total watches:{watches.Count}")];
    }

    public static IEnumerable<string> BySession(Dispatcher dispatcher) => Grouped(Watches(dispatcher));

    public static IEnumerable<string> ByPath(Dispatcher dispatcher) =>
        Grouped(Watches(dispatcher).Select(static watch => (watch.Path, watch.Session)).OrderBy(static watch => watch.Path, StringComparer.Ordinal));

    /// <summary>Writes each run of equal headings once, with its items indented below.</summary>
    private static IEnumerable<string> Grouped(IEnumerable<(string Heading, string Item)> pairs)
    {
        string? previous = null;
        foreach (var (heading, item) in pairs)
        {
            if (heading != previous)
            {
                yield return $"{Printable(heading)}\n";
            }

            previous = heading;
            yield return $"\t{Printable(item)}\n";
        }

        yield return "\n";
    }

    /// <summary>Clients' reads need the dispatcher's gate, so it is held only to copy the paths of one connection.</summary>
    private static IEnumerable<(string Session, string Path)> Watches(Dispatcher dispatcher)
    {
        foreach (var connection in dispatcher.Connections())
        {
            string[] paths;
            lock (dispatcher.Gate)
            {
                paths = dispatcher.Watches.PathsOf(connection);
            }

            var session = $"0x{connection.Session?.Id:x}";
            foreach (var path in paths)
            {
                yield return (session, path);
            }
        }
    }
}
