namespace Kv.Actors.Metrics;

/// <summary>The metrics with a series for each tenant. They are set before each scrape, so that no request updates them.</summary>
internal sealed class TenantMetrics
{
    private readonly List<MetricFamily<Gauge>> _all = [];

    public TenantMetrics(MetricsRegistry registry)
    {
        Bytes = Add("kvactors_tenant_bytes", "Bytes that count against the tenant's quota: its keys with their history, and its leases.");
        QuotaBytes = Add("kvactors_tenant_quota_bytes", "The tenant's quota in bytes; 0 for none.");
        HeldByOthers = Add("kvactors_tenant_full_by_other_claims", "1 if the tenant is at its quota only because of history that others claim.");
        Keys = Add("kvactors_tenant_keys", "Number of the tenant's keys.");
        KeyMemoryBytes = Add("kvactors_tenant_key_memory_bytes", "Memory of the tenant's keys and their versions.");
        KeyMemoryShareBytes = Add("kvactors_tenant_key_memory_share_bytes", "Memory of keys at which the tenant's writes are refused now.");
        LeaseShare = Add("kvactors_tenant_lease_share", "Number of leases at which the tenant gets no more now.");
        Leases = Add("kvactors_tenant_leases", "Number of leases and sessions of the tenant's users.");
        Watchers = Add("kvactors_tenant_watchers", "Number of the tenant's watches and blocking queries on this member.");
        Connections = Add("kvactors_tenant_connections", "Number of the tenant's connections to this member.");
        Requests = Add("kvactors_tenant_requests_total", "Number of the tenant's reads, writes and renewals on this member.");
        Refusals = Add("kvactors_tenant_refusals_total", "Number of requests that this member has refused because of the tenant's limits.");
        UsedSeconds = Add("kvactors_tenant_used_seconds_total", "Time that the tenant's requests have used on this member.");
        WaitedSeconds = Add("kvactors_tenant_waited_seconds_total", "Time that the tenant's requests have waited for their turn on this member.");
        registry.BeforePage += () =>
        {
            lock (_all)                                        // two scrapes at once could set a counter back
            {
                Update?.Invoke(this);
            }
        };

        MetricFamily<Gauge> Add(string name, string help)
        {
            var isCounter = name.EndsWith("_total", StringComparison.Ordinal);
            var family = isCounter ? registry.CopiedCounters(name, help, "tenant") : registry.Gauges(name, help, "tenant");
            _all.Add(family);
            return family;
        }
    }

    /// <summary>Sets the series; null until the cluster has a tenant.</summary>
    public Action<TenantMetrics>? Update { get; set; }

    public MetricFamily<Gauge> Bytes { get; }

    public MetricFamily<Gauge> QuotaBytes { get; }

    public MetricFamily<Gauge> HeldByOthers { get; }

    public MetricFamily<Gauge> Keys { get; }

    public MetricFamily<Gauge> KeyMemoryBytes { get; }

    public MetricFamily<Gauge> KeyMemoryShareBytes { get; }

    public MetricFamily<Gauge> LeaseShare { get; }

    public MetricFamily<Gauge> Leases { get; }

    public MetricFamily<Gauge> Watchers { get; }

    public MetricFamily<Gauge> Connections { get; }

    public MetricFamily<Gauge> Requests { get; }

    public MetricFamily<Gauge> Refusals { get; }

    public MetricFamily<Gauge> UsedSeconds { get; }

    public MetricFamily<Gauge> WaitedSeconds { get; }

    /// <summary>Removes the series of all other tenants.</summary>
    public void Retain(HashSet<string> tenants) => _all.ForEach(family => family.RemoveWhere(values => !tenants.Contains(values[0])));
}
