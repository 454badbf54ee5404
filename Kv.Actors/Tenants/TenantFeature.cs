using Kv.Actors.Admission;
using Kv.Actors.Messaging;
using Kv.Actors.Requests;
using Kv.Actors.Retention;
using Kv.Actors.Tenants.Admission;

namespace Kv.Actors.Tenants;

/// <summary>The tenants on a running member. It has no actor and no timer until the cluster has a tenant.</summary>
internal sealed class TenantFeature : NodeFeature
{
    private readonly Lock _gate = new();
    private readonly RunningCore _node;
    private readonly TenantPeers _peers;
    private bool _isStopping;

    public TenantFeature(RunningCore node, RequestGate gate, HistoryClaims claims)
    {
        _node = node;
        _peers = new TenantPeers(node);
        Scheduler = gate.Scheduler;
        History = new TenantHistory(node, gate.Quotas, claims);
        Reports = new TenantReports(node, gate, Clients, History, _peers);
        Editor = new TenantEditor(node, gate, _peers);
    }

    public TenantScheduler Scheduler { get; }

    public OpenClients Clients { get; } = new();

    public TenantHistory History { get; }

    public TenantReports Reports { get; }

    public TenantEditor Editor { get; }

    /// <inheritdoc/>
    public override void Start()
    {
        _peers.Serve(Scheduler.Receive, Reports.LocalLoads);
        _ = StartWithFirstTenantAsync();
    }

    /// <inheritdoc/>
    public override Task StopAsync()
    {
        lock (_gate)
        {
            _isStopping = true;
        }

        return Task.CompletedTask;
    }

    private async Task StartWithFirstTenantAsync()
    {
        await _node.Setup.Member.PublishedState.HasTenants.ConfigureAwait(false);
        lock (_gate)
        {
            if (!_isStopping && !_node.Setup.Ended.Task.IsCompleted)
            {
                _node.Setup.Shared.Metrics.Tenants.Update = Reports.UpdateMetrics;
                _node.TopLevel.Start(ActorProps.Of(() => new TenantsActor(ShareActivity, History)), "tenants");
            }
        }
    }

    private void ShareActivity()
    {
        var activity = Scheduler.Refresh(_node.Setup.Member.Status.Self.Value);
        if (activity.Active.Count > 0)
        {
            _peers.Announce(activity);
        }
    }
}
