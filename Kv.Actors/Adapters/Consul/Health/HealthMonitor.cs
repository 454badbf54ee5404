using System.Diagnostics.CodeAnalysis;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Decides which health checks this member runs and which writes follow. It performs no I/O: <see cref="HealthCheckActor"/> does.</summary>
/// <remarks>
/// For each node and instance that the member owns (<see cref="CheckOwners"/>), the monitor schedules the checks and stores their results, keeps
/// Kv.Client's discovery up to date, and deregisters an instance that stays critical. It also destroys the sessions that <see cref="SessionMonitor"/>
/// finds. Unless the running members change, a change costs only the records that it concerns.
/// </remarks>
/// <param name="self">This member's name.</param>
/// <param name="schedule">An empty schedule.</param>
/// <param name="clock">Monotonic time for the schedule, and wall time for the age of results.</param>
/// <param name="log">Is told about deregistered instances.</param>
/// <param name="maxWrites">The limit of concurrent writes.</param>
internal sealed class HealthMonitor(string self, CheckSchedule schedule, TimeProvider clock, IHealthLog log, int maxWrites)
{
    private static readonly string _memberInstances = CatalogKeys.Service(CatalogKeys.MemberService);

    private readonly Dictionary<string, OwnedRecord> _owned = new(StringComparer.Ordinal);
    private readonly HealthWriteQueue _writes = new(maxWrites);
    private readonly SessionMonitor _sessions = new();

    /// <summary>The deadlines of critical instances that have <c>DeregisterCriticalServiceAfter</c>; at most one for each instance.</summary>
    private readonly SortedSet<(MonotonicTime At, string Key)> _deadlines = new(Comparer<(MonotonicTime At, string Key)>.Create(
        static (left, right) => left.At != right.At ? left.At.CompareTo(right.At) : string.CompareOrdinal(left.Key, right.Key)));

    /// <summary>For each node's key, everything about the node that its instances' discovery keys depend on.</summary>
    private readonly Dictionary<string, (string Address, string Status, string? MemberStatus)> _nodes = new(StringComparer.Ordinal);
    private CheckOwners _owners = new([]);
    private MemberSet _members = MemberSet.Empty;
    private bool _needsScan, _isFull;

    /// <summary>The time at which the next check, deregistration or end of sessions is due.</summary>
    public MonotonicTime NextDue => Earlier(
        Earlier(schedule.NextDue(), _needsScan ? MonotonicTime.Never : _sessions.NextDue), _deadlines.Count > 0 ? _deadlines.Min.At : MonotonicTime.Never);

    private MonotonicTime Now => MonotonicTime.Now(clock);

    /// <summary>Reads the records that have changed.</summary>
    /// <param name="root">A state that contains the changes.</param>
    /// <param name="changedKeys">Keys of records, check results or sessions; null to scan all of them.</param>
    public void Refresh(StoreRoot root, IEnumerable<byte[]>? changedKeys)
    {
        var scans = changedKeys is null || _needsScan;
        _needsScan = root.Kv.IsPartial;
        if (_needsScan)
        {
            return;                                            // a takeover has copied only a part of the keys
        }

        var catalog = new ServiceCatalog(root.Kv);
        var records = (changedKeys ?? []).Select(static key => CatalogKeys.RecordOf(CatalogKeys.Text(key))).ToHashSet(StringComparer.Ordinal);
        foreach (var session in _sessions.Refresh(root, scans ? null : records, Now))
        {
            _writes.Add(new HealthWrite.DestroySession(session));
        }

        var nodes = records.Where(static record => record.StartsWith(CatalogKeys.Nodes, StringComparison.Ordinal)).ToList();
        var before = _owners;
        var hasOtherMembers = MayHaveOtherOwners(root);
        if (scans || hasOtherMembers || nodes.Count > 0 || records.Any(static record => record.StartsWith(_memberInstances, StringComparison.Ordinal)))
        {
            (_members, _isFull) = (root.Members, root.Alarms.HasNoSpace);
            _owners = CheckOwners.Of(catalog, root.Members, _isFull);
        }

        if (scans || !_owners.IsSame(before))
        {
            RefreshAll(catalog);
            return;
        }

        // The health and the address of a node are part of those of its instances.
        foreach (var node in nodes.Where(node => TrackNode(node, catalog.At(node) as NodeEntry)))
        {
            records.UnionWith(catalog.OfNode(CatalogKeys.NodeIn(node)).Select(static entry => entry.Key));
        }

        foreach (var key in records)
        {
            Refresh(catalog, key, catalog.At(key));
        }
    }

    /// <summary>Assigns the records again if the members or the NOSPACE alarm have changed. Neither changes a key.</summary>
    public void FollowMembers(StoreRoot root)
    {
        if (MayHaveOtherOwners(root))
        {
            Refresh(root, []);
        }
    }

    /// <summary>Queues the destruction of the sessions whose member has not returned within <see cref="SessionMonitor.Grace"/>.</summary>
    public void EndOverdueSessions(StoreRoot root)
    {
        if (_sessions.NextDue <= Now)
        {
            Refresh(root, []);
        }
    }

    /// <summary>Queues the deregistration of the instances whose deadline has passed.</summary>
    public void DeregisterOverdue()
    {
        while (_deadlines.Count > 0 && _deadlines.Min is var (at, key) && at <= Now)
        {
            _deadlines.Remove((at, key));
            var service = _owned[key].Service!;
            log.ServiceRemoved(service.Name, service.Id);
            _writes.Add(new HealthWrite.Deregister(key));
        }
    }

    /// <summary>Takes the next check that is due, if a slot is free. Pass its result to <see cref="FinishCall"/>.</summary>
    public bool TryStartCall(out CheckCall call) => schedule.TryStart(Now, out call);

    /// <summary>Handles the result of a check, and queues a write if the result differs from the stored one.</summary>
    public void FinishCall(MvccRoot kv, in CheckCall call, CallResult result)
    {
        if (!schedule.Finished(call, result, Now, out var status))
        {
            return;
        }

        result = result with { Status = status };
        var write = new HealthWrite.StoreResult(CatalogKeys.RecordOf(call.Key), call.Check.Id, result);
        var catalog = new ServiceCatalog(kv);
        TrackRecovery(catalog, write);
        var changes = new CatalogChanges(catalog, clock.GetUtcNow());
        if (_writes.Contains(write.Key) || changes.Update(write.Record, write.CheckId, result.Status, result.Output) is not null)
        {
            _writes.Add(write);
        }
    }

    /// <summary>Takes the next write, if a slot is free. Pass its outcome to <see cref="FinishWrite"/>.</summary>
    public bool TryStartWrite([NotNullWhen(true)] out HealthWrite? write)
    {
        while (_writes.TryStart(out write))
        {
            if (IsStillNeeded(write))
            {
                return true;
            }

            _writes.Finish(write, retries: false);
        }

        return false;
    }

    /// <summary>Ends a write. A failed write is queued again.</summary>
    public void FinishWrite(HealthWrite write, bool succeeded) => _writes.Finish(write, retries: !succeeded);

    private static MonotonicTime Earlier(MonotonicTime one, MonotonicTime other) => one < other ? one : other;

    private bool MayHaveOtherOwners(StoreRoot root) => root.Members != _members || root.Alarms.HasNoSpace != _isFull;

    /// <summary>Stops the deadline of a check that has recovered, even if a full store keeps it critical. A new failure starts it again.</summary>
    private void TrackRecovery(ServiceCatalog catalog, HealthWrite.StoreResult result)
    {
        if (!_owned.TryGetValue(result.Record, out var owned))
        {
            return;
        }

        var hasChanged = result.Outcome.Status == CheckDefinition.Critical ? owned.Alive.Remove(result.CheckId) : owned.Alive.Add(result.CheckId);
        if (hasChanged && catalog.CheckAt(result.Record, result.CheckId) is { Status: CheckDefinition.Critical, Definition.DeregisterAfter: not null })
        {
            TrackFailures(catalog.At(result.Record)!, owned);
        }
    }

    /// <summary>A write that has waited is obsolete if another member owns the record now, or the instance has recovered.</summary>
    private bool IsStillNeeded(HealthWrite write) => write switch
    {
        HealthWrite.StoreResult result => _owned.ContainsKey(result.Record),
        HealthWrite.Publish publish => _owned.ContainsKey(publish.Record),
        HealthWrite.Deregister deregister => _owned.TryGetValue(deregister.Record, out var owned) && owned.Deadline <= Now,
        _ => true,
    };

    /// <returns>Whether the node has changed in a way that concerns its instances.</returns>
    private bool TrackNode(string key, NodeEntry? node)
    {
        if (node is null)
        {
            return _nodes.Remove(key);
        }

        var others = node.Checks.Where(static check => check.Definition.Id != CheckDefinition.Member);
        var now = (node.Record.Address, CheckedEntry.Worst(others), node.Find(CheckDefinition.Member)?.Status);
        var isSame = _nodes.TryGetValue(key, out var known) && known == now;
        _nodes[key] = now;
        return !isSame;
    }

    private void RefreshAll(ServiceCatalog catalog)
    {
        var all = catalog.Nodes().Concat<CheckedEntry>(catalog.RegisteredServices())
            .Where(static entry => !entry.IsPlain)
            .ToDictionary(static entry => entry.Key);
        foreach (var key in _owned.Keys.Where(key => !all.ContainsKey(key)).ToList())
        {
            Disown(catalog, key);
        }

        _nodes.Clear();
        foreach (var entry in all.Values)
        {
            TrackNode(entry.Key, entry as NodeEntry);
            Refresh(catalog, entry.Key, entry);
        }
    }

    private void Refresh(ServiceCatalog catalog, string key, CheckedEntry? entry)
    {
        if (entry is null || _owners.OwnerOf(entry) != self)
        {
            Disown(catalog, key);
            return;
        }

        if (!_owned.TryGetValue(key, out var owned))
        {
            _owned.Add(key, owned = new OwnedRecord());
        }

        owned.Service = (entry as ServiceEntry)?.Record;
        ScheduleChecks(entry, owned);
        TrackFailures(entry, owned);
        if (entry is ServiceEntry service)
        {
            // A pending write may undo what is correct in this state, so it needs a successor.
            var publish = new HealthWrite.Publish(key, service.Record);
            if (_writes.Contains(publish.Key) || new CatalogChanges(catalog, default).Publish(service) is not null)
            {
                _writes.Add(publish);
            }
        }
    }

    private void ScheduleChecks(CheckedEntry entry, OwnedRecord owned)
    {
        var scheduled = new List<string>();
        foreach (var check in entry.Checks.Where(static check => check.Definition.IsCalled))
        {
            scheduled.Add(CatalogKeys.State(entry.Key, check.Definition.Id));
            schedule.Set(scheduled[^1], check.Definition, check.At is null ? null : check.Status, Now);
        }

        foreach (var removed in owned.Scheduled.Except(scheduled))
        {
            schedule.Remove(removed);
        }

        owned.Scheduled = scheduled;
    }

    /// <summary>Notes the checks that have turned critical, and updates the instance's deadline.</summary>
    private void TrackFailures(CheckedEntry entry, OwnedRecord owned)
    {
        var (criticalSince, deadline) = (new Dictionary<string, MonotonicTime?>(StringComparer.Ordinal), MonotonicTime.Never);
        foreach (var check in entry.Checks)
        {
            var id = check.Definition.Id;
            criticalSince[id] = null;
            if (check.Status != CheckDefinition.Critical || (check.Definition.IsCalled && owned.Alive.Contains(id)))
            {
                continue;
            }

            var since = owned.CriticalSince.GetValueOrDefault(id) ?? Now;
            criticalSince[id] = since;
            if (entry is ServiceEntry && check.Definition.DeregisterAfter is { } after && since.Plus(after) < deadline)
            {
                deadline = since.Plus(after);
            }
        }

        owned.CriticalSince = criticalSince;
        owned.Alive.IntersectWith(criticalSince.Keys);
        SetDeadline(entry.Key, owned, deadline);
    }

    private void SetDeadline(string key, OwnedRecord owned, MonotonicTime deadline)
    {
        _deadlines.Remove((owned.Deadline, key));
        owned.Deadline = deadline;
        if (deadline != MonotonicTime.Never)
        {
            _deadlines.Add((deadline, key));
        }
    }

    /// <summary>Stops monitoring a record that was removed or has moved to another member.</summary>
    private void Disown(ServiceCatalog catalog, string key)
    {
        if (!_owned.Remove(key, out var owned))
        {
            return;
        }

        SetDeadline(key, owned, MonotonicTime.Never);
        owned.Scheduled.ForEach(schedule.Remove);

        // A record that was deleted or overwritten through etcd's API leaves its discovery key behind.
        if (owned.Service is { } service && new CatalogChanges(catalog, default).Unpublish(service) is not null)
        {
            _writes.Add(new HealthWrite.Unpublish(service));
        }
    }

    /// <summary>The monitor's state for one node or instance.</summary>
    private sealed class OwnedRecord
    {
        /// <summary>Null for a node.</summary>
        public ServiceRecord? Service { get; set; }

        /// <summary>The result keys of the checks in the schedule.</summary>
        public List<string> Scheduled { get; set; } = [];

        /// <summary>For each check id, the time at which this member first saw the check critical; null if it is not critical.</summary>
        public Dictionary<string, MonotonicTime?> CriticalSince { get; set; } = [];

        /// <summary>The ids of the checks whose last run at this member was not critical, whatever is stored.</summary>
        public HashSet<string> Alive { get; } = new(StringComparer.Ordinal);

        /// <summary>The time at which the instance is deregistered unless it recovers.</summary>
        public MonotonicTime Deadline { get; set; } = MonotonicTime.Never;
    }
}
