using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.ZooKeeperTree;
using static Kv.Gateway.ZooKeeper.Words.ReportText;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>One reply to <c>dump</c>: the cluster's sessions and ephemeral nodes, and this member's connections.</summary>
internal sealed class SessionsReport(ZooKeeperAdapter adapter)
{
    private readonly TreeView _tree = adapter.Tree;

    private KvNode Node => adapter.Services.Store.Node;

    public IEnumerable<string> Lines()
    {
        List<SessionRecord> sessions = _tree.State is null ? [] : [.. _tree.Sessions()];
        var connections = adapter.Services.Dispatcher.Connections().Select(ExpiryOf);

        // As in ZooKeeper, only the leader knows when sessions expire.
        var tracked = Node.Leases.Lessor.IsPrimary ? ByExpiry("Session", sessions.Select(ExpiryOf)) : WithTimeouts(sessions);
        return tracked.Prepend("SessionTracker dump:\n")
            .Concat(Ephemerals(sessions))
            .Append("Connections dump:\n")
            .Concat(ByExpiry("Connections", connections));
    }

    private static IEnumerable<string> WithTimeouts(List<SessionRecord> sessions) => sessions
        .Select(static session => Line($"0x{session.Id:x}\t{session.TimeoutMilliseconds}ms"))
        .Prepend(Line($"Global Sessions({sessions.Count}):"));

    private (string Name, TimeSpan Remaining) ExpiryOf(SessionRecord session)
    {
        var isTracked = Node.Leases.Lessor.TryRemaining(new LeaseId(session.Id), out var remaining, out _);
        return ($"0x{session.Id:x}", isTracked ? remaining : TimeSpan.FromMilliseconds(session.TimeoutMilliseconds));
    }

    private (string Name, TimeSpan Remaining) ExpiryOf(ClientConnection connection)
    {
        var session = connection.Session;
        var timeout = session is null ? Node.Settings.RequestTimeout : TimeSpan.FromMilliseconds(session.TimeoutMilliseconds);
        var silence = adapter.Services.Now.Since(connection.LastReceived);
        return ($"ip: /{connection.Socket.Remote} sessionId: 0x{session?.Id ?? 0:x}", timeout - silence);
    }

    private IEnumerable<string> ByExpiry(string title, IEnumerable<(string Name, TimeSpan Remaining)> items)
    {
        var now = adapter.Services.Store.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        var bySecond = items.ToLookup(item => (now + Milliseconds(item.Remaining.Ticks)) / 1000, static item => item.Name);
        yield return Line($"{title} Sets ({bySecond.Count})/({bySecond.Sum(static names => names.Count())}):");
        foreach (var names in bySecond.OrderBy(static names => names.Key))
        {
            yield return Line($"{names.Count()} expire at {DateTimeOffset.FromUnixTimeSeconds(names.Key):ddd MMM dd HH:mm:ss 'UTC' yyyy}:");
            foreach (var name in names)
            {
                yield return $"\t{name}\n";
            }
        }
    }

    private IEnumerable<string> Ephemerals(List<SessionRecord> sessions)
    {
        var owners = sessions.FindAll(session => _tree.CountEphemerals(session.Id) > 0);
        yield return "ephemeral nodes dump:\n";
        yield return Line($"Sessions with Ephemerals ({owners.Count}):");
        foreach (var owner in owners)
        {
            yield return Line($"0x{owner.Id:x}:");
            foreach (var path in _tree.Ephemerals(owner.Id))
            {
                yield return $"\t{Printable(path)}\n";
            }
        }
    }
}
