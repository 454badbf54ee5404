using Grpc.Core;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>Routes the web UI's requests under <c>/ui/api/</c>. The README of this folder describes each endpoint.</summary>
internal sealed class UiApi
{
    private readonly UiSetup _setup;
    private readonly ClusterEndpoints _cluster;
    private readonly KeyEndpoints _keys;
    private readonly SearchEndpoint _search;
    private readonly LeaseEndpoints _leases;
    private readonly ServiceEndpoints _services;
    private readonly NodeEndpoints _nodes;
    private readonly TenantEndpoint _tenants;

    /// <summary>Creates the endpoints; nothing is fetched until the first request.</summary>
    public UiApi(UiSetup setup, MemberReports reports)
    {
        _setup = setup;
        (_cluster, _keys, _search) = (new ClusterEndpoints(setup, reports), new KeyEndpoints(setup, reports), new SearchEndpoint(setup));
        _tenants = new TenantEndpoint(setup);
        var lists = new UiScans(setup.Clock, "too many lists are being read: try again");
        (_leases, _services, _nodes) = (new LeaseEndpoints(setup, reports, lists), new ServiceEndpoints(setup, lists), new NodeEndpoints(setup, lists));
    }

    /// <summary>Frees the indexes of views that no user has open. Call it periodically.</summary>
    public void DropIdleIndexes()
    {
        _leases.DropIfIdle();
        _services.DropIfIdle();
    }

    /// <summary>Handles a request.</summary>
    /// <param name="name">Name of the endpoint.</param>
    /// <exception cref="RpcException">The request is refused.</exception>
    public Task AnswerAsync(HttpContext http, string name)
    {
        if (!HttpMethods.IsGet(http.Request.Method))
        {
            throw new RpcException(new Status(StatusCode.Unimplemented, "this endpoint needs GET"));
        }

        // The status of the cluster takes no turn: it is needed most under overload, and each open page polls it.
        return name switch
        {
            "overview" => _cluster.OverviewAsync(http),
            "figures" => _cluster.FiguresAsync(http),
            "usage" => _cluster.UsageAsync(http),
            "tenants" => _tenants.ListAsync(http),
            _ => UiRead.RunAsync(http, _setup, ReaderOf(name)),
        };
    }

    private Func<HttpContext, Task> ReaderOf(string name) => name switch
    {
        "tree" => _keys.TreeAsync,
        "key" => _keys.KeyAsync,
        "history" => _keys.HistoryAsync,
        "search" => _search.SearchAsync,
        "revision" => _keys.RevisionAsync,
        "services" => _services.ServicesAsync,
        "instances" => _services.InstancesAsync,
        "leases" => _leases.LeasesAsync,
        "locks" => _leases.LocksAsync,
        "node" => _nodes.NodeAsync,
        "children" => _nodes.ChildrenAsync,
        "sessions" => _nodes.SessionsAsync,
        _ => throw new RpcException(new Status(StatusCode.NotFound, $"unknown endpoint {name}")),
    };
}
