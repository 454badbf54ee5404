using Grpc.Core;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>The web UI's endpoints under <c>/ui/api/</c>. The README of this folder describes each endpoint.</summary>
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

    /// <summary>Lists the endpoints by name. They throw <see cref="RpcException"/> to refuse a request.</summary>
    public IEnumerable<(string Name, RequestDelegate Serve)> Endpoints() =>
    [
        // The status of the cluster takes no turn: it is needed most under overload, and each open page polls it.
        ("overview", Get(_cluster.OverviewAsync)),
        ("figures", Get(_cluster.FiguresAsync)),
        ("usage", Get(_cluster.UsageAsync)),
        ("tenants", Get(_tenants.ListAsync)),
        ("tree", Read(_keys.TreeAsync)),
        ("key", Read(_keys.KeyAsync)),
        ("history", Read(_keys.HistoryAsync)),
        ("search", Read(_search.SearchAsync)),
        ("revision", Read(_keys.RevisionAsync)),
        ("services", Read(_services.ServicesAsync)),
        ("instances", Read(_services.InstancesAsync)),
        ("leases", Read(_leases.LeasesAsync)),
        ("locks", Read(_leases.LocksAsync)),
        ("node", Read(_nodes.NodeAsync)),
        ("children", Read(_nodes.ChildrenAsync)),
        ("sessions", Read(_nodes.SessionsAsync)),
        ("logout", Post(http => LogoutEndpoint.LogOutAsync(http, _setup))),
    ];

    private static RequestDelegate Get(RequestDelegate serve) => http =>
        HttpMethods.IsGet(http.Request.Method) ? serve(http) : throw new RpcException(new Status(StatusCode.Unimplemented, "this endpoint needs GET"));

    private static RequestDelegate Post(RequestDelegate serve) => http =>
        HttpMethods.IsPost(http.Request.Method) ? serve(http) : throw new RpcException(new Status(StatusCode.Unimplemented, "this endpoint needs POST"));

    /// <summary>A GET that reads stored data in its tenant's turn.</summary>
    private RequestDelegate Read(Func<HttpContext, Task> read) => Get(http => UiRead.RunAsync(http, _setup, read));
}
