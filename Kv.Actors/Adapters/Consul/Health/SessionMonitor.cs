using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Finds the sessions that must end, because their node is gone or one of their checks is critical or gone. It performs no I/O.</summary>
/// <remarks>
/// Every member watches all sessions and judges them by the state alone, so it does not matter which member was down when a check changed. A stale
/// state is safe too: a session that it condemns had to end at that time. The sessions are indexed by record and check, so a change of a record
/// costs only the sessions that it ends.
/// </remarks>
internal sealed class SessionMonitor
{
    /// <summary>Stands for the check of a session that only needs the record to exist.</summary>
    private const string Existence = "";

    private static readonly string _prefix = CatalogKeys.Text(ConsulKeys.Session);

    private readonly Dictionary<string, Tracked> _sessions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Dictionary<string, HashSet<Tracked>>> _byRecordAndCheck = new(StringComparer.Ordinal);

    /// <summary>Reads the sessions and records that have changed, and returns the sessions that must end. A session may be returned again.</summary>
    /// <param name="root">A state that contains the changes.</param>
    /// <param name="changedKeys">Keys of sessions, nodes and instances; null to scan all sessions.</param>
    public List<Session> Refresh(StoreRoot root, IReadOnlyCollection<string>? changedKeys)
    {
        var (catalog, ended) = (new ServiceCatalog(root.Kv), new List<Session>());
        if (changedKeys is null)
        {
            _sessions.Clear();
            _byRecordAndCheck.Clear();
        }

        var ids = (changedKeys ?? [])
            .Where(static key => key.StartsWith(_prefix, StringComparison.Ordinal)).Select(static key => key[_prefix.Length..]).ToList();
        ids.ForEach(Forget);
        foreach (var session in changedKeys is null ? Session.List(root.Kv) : ids.Select(id => Session.Find(root.Kv, id)).OfType<Session>())
        {
            if (Array.Exists(Track(catalog, session).Needs, need => !IsMet(catalog.At(need.Record), need.Check) && !IsExcused(root, session, need)))
            {
                ended.Add(session);
            }
        }

        foreach (var record in changedKeys ?? [])
        {
            foreach (var (check, dependents) in _byRecordAndCheck.GetValueOrDefault(record) ?? [])
            {
                if (!IsMet(catalog.At(record), check))
                {
                    ended.AddRange(dependents.Select(static tracked => tracked.Session).Where(session => !IsExcused(root, session, (record, check))));
                }
            }
        }

        return ended;
    }

    private static bool IsMet(CheckedEntry? entry, string check) =>
        entry is not null && (check == Existence || entry.Find(check) is { Status: not CheckDefinition.Critical });

    /// <summary>A member counts as a healthy node until it registers. Its sessions end only if it fails, or its node is deregistered.</summary>
    private static bool IsExcused(StoreRoot root, Session session, (string Record, string Check) need)
    {
        if (need.Check is not (Existence or CheckDefinition.Member) || !root.Members.All.Any(member => member.Name == session.Node))
        {
            return false;
        }

        var isDeregistered = root.Kv.Versions(CatalogKeys.Bytes(need.Record)).FirstOrDefault() is { IsTombstone: true } deletion
            && deletion.ModRevision > session.Stored!.CreateRevision;
        return !isDeregistered && new ServiceCatalog(root.Kv).At(need.Record)?.Find(need.Check) is null;
    }

    private Tracked Track(ServiceCatalog catalog, Session session)
    {
        var node = CatalogKeys.Node(session.Node);
        var needs = session.Checks.Select(check =>
            (session.CheckRecords?.GetValueOrDefault(check) ?? catalog.Check(session.Node, check)?.Owner.Key ?? node, check));
        var tracked = _sessions[session.Id] = new Tracked(session, [.. needs.Append((node, Existence)).Distinct()]);
        foreach (var (record, check) in tracked.Needs)
        {
            if (!_byRecordAndCheck.TryGetValue(record, out var byCheck))
            {
                _byRecordAndCheck[record] = byCheck = new(StringComparer.Ordinal);
            }

            if (!byCheck.TryGetValue(check, out var dependents))
            {
                byCheck[check] = dependents = [];
            }

            dependents.Add(tracked);
        }

        return tracked;
    }

    private void Forget(string id)
    {
        if (!_sessions.Remove(id, out var tracked))
        {
            return;
        }

        foreach (var (record, check) in tracked.Needs)
        {
            var byCheck = _byRecordAndCheck[record];
            if (byCheck[check].Remove(tracked) && byCheck[check].Count == 0 && byCheck.Remove(check) && byCheck.Count == 0)
            {
                _byRecordAndCheck.Remove(record);
            }
        }
    }

    private sealed class Tracked(Session session, (string Record, string Check)[] needs)
    {
        public Session Session => session;

        public (string Record, string Check)[] Needs => needs;
    }
}
