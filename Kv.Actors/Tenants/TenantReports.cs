using Kv.Actors.Admission;
using Kv.Actors.Metrics;
using Kv.Actors.Requests;
using Kv.Actors.Retention;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants;

/// <summary>Collects the usage of tenants for the command, the web UI and the metrics. Thread-safe.</summary>
internal sealed class TenantReports(RunningCore node, RequestGate gate, OpenClients clients, TenantHistory history, TenantPeers peers)
{
    private volatile TenantAccess? _access;

    private StoreRoot Root => node.Setup.Member.PublishedState.Current;

    /// <summary>Returns the tenants that a user may see: all for root, and otherwise the user's own.</summary>
    public static IReadOnlyList<Tenant> VisibleTo(StoreRoot root, string user)
    {
        if (IsAdmin(root, user))
        {
            return root.Tenants.All;
        }

        return root.Tenants.OfUser(user) is { } own ? [own] : [];
    }

    /// <summary>Reports on some tenants of a state, with the loads of all members.</summary>
    /// <param name="user">The reader. Only root learns which other tenant claims history.</param>
    public async Task<TenantList> ListAsync(StoreRoot root, IReadOnlyList<Tenant> tenants, string user)
    {
        if (tenants.Count == 0)
        {
            return new TenantList([], []);
        }

        var answers = await peers.AskLoadsAsync().ConfigureAwait(false);
        var full = await history.FindFullAsync().ConfigureAwait(false);
        var isAdmin = IsAdmin(root, user);
        var claimants = full.ToDictionary(static entry => entry.Tenant.Id, entry => isAdmin ? entry.Claimant : HistoryClaims.WithoutName(entry.Claimant));
        var loads = answers.SelectMany(static answer => answer.Loads ?? []).Concat(LocalLoads()).ToLookup(static load => load.Id);
        var reports = tenants.Select(tenant => Report(root, tenant, [.. loads[tenant.Id]], claimants.GetValueOrDefault(tenant.Id)));
        var warnings = answers
            .Where(static answer => answer.Loads is null)
            .Select(static answer => $"member {answer.Member.Name} ({answer.Member.Id}) does not answer, so its clients and requests are missing");
        return new TenantList([.. reports], [.. warnings]);
    }

    /// <summary>Reports on all tenants, without asking other members and without a scan.</summary>
    public IReadOnlyList<TenantReport> ListWithoutLoads(StoreRoot root)
    {
        var claimant = root.Tenants.All.Any(history.IsHeldByOthers) ? history.OldestClaim()?.Claimant : null;
        return [.. root.Tenants.All.Select(tenant => Report(root, tenant, [], history.IsHeldByOthers(tenant) ? claimant : null))];
    }

    /// <summary>Returns this member's load for each tenant.</summary>
    public TenantLoad[] LocalLoads() => LocalLoads(Root);

    /// <summary>Sets this member's series, before a scrape.</summary>
    public void UpdateMetrics(TenantMetrics metrics)
    {
        var root = Root;
        metrics.Retain([.. root.Tenants.All.Select(static tenant => tenant.Name)]);
        foreach (var (tenant, load) in root.Tenants.All.Zip(LocalLoads(root)))
        {
            var name = tenant.Name;
            var memory = gate.Decisions.KeyMemoryShareOf(root, tenant);
            metrics.Bytes.With(name).Set(root.TenantSpace.BytesOf(tenant));
            metrics.QuotaBytes.With(name).Set(tenant.QuotaBytes);
            metrics.HeldByOthers.With(name).Set(history.IsHeldByOthers(tenant));
            metrics.Keys.With(name).Set(KeysOf(root, tenant));
            metrics.Leases.With(name).Set(root.TenantSpace.LeasesOf(tenant));
            metrics.LeaseShare.With(name).Set(gate.Decisions.LeaseShareOf(root, tenant).Size);
            metrics.KeyMemoryBytes.With(name).Set(memory.Used);
            metrics.KeyMemoryShareBytes.With(name).Set(memory.Size);
            metrics.Watchers.With(name).Set(load.Watchers);
            metrics.Connections.With(name).Set(load.Connections);
            metrics.Requests.With(name).Set(load.Requests);
            metrics.Refusals.With(name).Set(load.Refusals);
            metrics.UsedSeconds.With(name).Set(load.UsedSeconds);
            metrics.WaitedSeconds.With(name).Set(load.WaitedSeconds);
        }
    }

    private static bool IsAdmin(StoreRoot root, string user) => Principal.Of(root, user).Value is { IsAdmin: true };

    private static long KeysOf(StoreRoot root, Tenant tenant) => root.TenantSpace.RangesOf(tenant).Sum(root.Kv.Count);

    private TenantLoad[] LocalLoads(StoreRoot root)
    {
        var open = clients.List().ToLookup(client => root.TenantOf(client.User)?.Id ?? 0);
        return
        [
            .. root.Tenants.All.Select(tenant => gate.Scheduler.LoadOf(tenant) with
            {
                Connections = open[tenant.Id].Sum(static client => client.Connections),
                Watchers = open[tenant.Id].Sum(static client => client.Watchers),
            }),
        ];
    }

    private TenantReport Report(StoreRoot root, Tenant tenant, TenantLoad[] loads, string? heldBy) => new(
        tenant.Name,
        tenant.Prefixes,
        tenant.Subtrees,
        tenant.Users,
        tenant.QuotaBytes,
        tenant.HistorySeconds,
        root.TenantSpace.BytesOf(tenant),
        KeysOf(root, tenant),
        root.TenantSpace.LeasesOf(tenant),
        loads.Sum(static load => load.Watchers),
        loads.Sum(static load => load.Connections),
        loads.Sum(static load => load.Requests),
        loads.Sum(static load => load.Refusals),
        Math.Round(loads.Sum(static load => load.UsedSeconds), 6),
        Math.Round(loads.Sum(static load => load.WaitedSeconds), 6),
        history.ClaimOf(root, tenant),
        root.TenantSpace.IsFull(tenant) || UsedUpShareOf(root, tenant) is not null,
        heldBy,
        UsedUpShareOf(root, tenant),
        gate.Decisions.KeyMemoryShareOf(root, tenant).Used,
        gate.Decisions.KeyMemoryShareOf(root, tenant).Size,
        gate.Decisions.LeaseShareOf(root, tenant).Size,
        AccessIn(root).WhyLockedOut(tenant),
        AccessIn(root).WhyNotIsolated(tenant));

    private TenantAccess AccessIn(StoreRoot root) => _access is { } known && known.IsOf(root) ? known : _access = new TenantAccess(root.Auth, root.Tenants);

    private string? UsedUpShareOf(StoreRoot root, Tenant tenant)
    {
        if (gate.Decisions.KeyMemoryShareOf(root, tenant).IsUsedUp)
        {
            return "memory";
        }

        return gate.Decisions.LeaseShareOf(root, tenant).IsUsedUp ? "leases" : null;
    }
}
