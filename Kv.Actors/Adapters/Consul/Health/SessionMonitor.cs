using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Finds the sessions that must end, because their node is gone or one of their checks is critical or gone. It performs no I/O.</summary>
/// <remarks>
/// Every member watches all sessions and judges them by the state alone, so it does not matter which member was down when a check changed. A stale
/// state is safe too: a session that it condemns had to end at that time. The sessions are indexed by record and check, so a change of a record
/// costs only the sessions that it ends. Only a member's <c>serfHealth</c> must stay critical for <see cref="Grace"/> first.
/// </remarks>
internal sealed class SessionMonitor
{
    /// <summary>
    /// A member's lease also expires when the whole cluster was paused, and the member then registers again at its next heartbeat. Its sessions
    /// outlive the lease by this time, so that they survive such a pause.
    /// </summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>Stands for the check of a session that only needs the record to exist.</summary>
    private const string Existence = "";

    private static readonly string _prefix = CatalogKeys.Text(ConsulKeys.Session);

    private readonly Dictionary<string, Tracked> _sessions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Dictionary<string, HashSet<Tracked>>> _byRecordAndCheck = new(StringComparer.Ordinal);

    /// <summary>For the key of each member's node whose lease has expired, the end of its grace; <see cref="MonotonicTime.Never"/> once it is over.</summary>
    private readonly Dictionary<string, MonotonicTime> _graceEnds = new(StringComparer.Ordinal);

    /// <summary>The time at which the next grace ends.</summary>
    public MonotonicTime NextDue => _graceEnds.Values.Aggregate(MonotonicTime.Never, static (first, end) => end < first ? end : first);

    /// <summary>Reads the sessions and records that have changed, and returns the sessions that must end. A session may be returned again.</summary>
    /// <param name="root">A state that contains the changes.</param>
    /// <param name="changedKeys">Keys of sessions, nodes and instances; null to scan all sessions.</param>
    /// <param name="now">The current time. Call again at <see cref="NextDue"/>, even without changes.</param>
    public List<Session> Refresh(StoreRoot root, IReadOnlyCollection<string>? changedKeys, MonotonicTime now = default)
    {
        var (catalog, ended) = (new ServiceCatalog(root.Kv), new List<Session>());
        var failed = EndGraces(catalog, now);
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
            var needs = Track(catalog, session).Needs;
            var hasUnmetNeed = Array.Exists(needs, need => !IsMet(catalog.At(need.Record), need.Check, now) && !IsExcused(root, session, need));
            if (hasUnmetNeed || IsInheritedWithoutTtl(root, session))
            {
                ended.Add(session);
            }
        }

        foreach (var record in changedKeys?.Union(failed) ?? [])
        {
            foreach (var (check, dependents) in _byRecordAndCheck.GetValueOrDefault(record) ?? [])
            {
                if (!IsMet(catalog.At(record), check, now))
                {
                    ended.AddRange(dependents.Select(static tracked => tracked.Session).Where(session => !IsExcused(root, session, (record, check))));
                }
            }
        }

        return ended;
    }

    /// <summary>Forgets the members that have returned, and returns the keys of those whose grace ends now.</summary>
    private List<string> EndGraces(ServiceCatalog catalog, MonotonicTime now)
    {
        var failed = new List<string>();
        foreach (var (key, end) in _graceEnds.OrderBy(static pair => pair.Key, StringComparer.Ordinal).ToList())
        {
            if (!HasExpired(catalog.At(key)))
            {
                _graceEnds.Remove(key);
            }
            else if (end <= now)
            {
                _graceEnds[key] = MonotonicTime.Never;
                failed.Add(key);
            }
        }

        return failed;
    }

    /// <summary>When the cluster has gone back in time, old sessions end after their TTL. This one has none.</summary>
    private static bool IsInheritedWithoutTtl(StoreRoot root, Session session) =>
        root.LeaseKeys.IsInherited(session.Lease) && root.LeaseKeys.TryGet(session.Lease, out var ttlSeconds) && ttlSeconds == Sessions.EndlessTtlSeconds;

    private static bool HasExpired(CheckedEntry? entry) => entry is NodeEntry { IsMember: true } && entry.Find(CheckDefinition.Member)!.At is null;

    /// <summary>Whether a session's need is met. The first call for a member whose lease has expired starts its grace.</summary>
    private bool IsMet(CheckedEntry? entry, string check, MonotonicTime now)
    {
        if (check == CheckDefinition.Member && HasExpired(entry))
        {
            _graceEnds.TryAdd(entry!.Key, now.Plus(Grace));
            return _graceEnds[entry.Key] != MonotonicTime.Never;
        }

        return entry is not null && (check == Existence || entry.Find(check) is { Status: not CheckDefinition.Critical });
    }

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
