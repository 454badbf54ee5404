using Grpc.Core;

namespace Kv.Gateway.Ui;

/// <summary>Routes the web UI's requests under <c>/ui/api/</c>. The README of this folder describes each endpoint.</summary>
internal sealed class UiApi
{
    private readonly ClusterEndpoints _cluster;
    private readonly KeyEndpoints _keys;
    private readonly SearchEndpoint _search;

    /// <summary>Creates the endpoints; nothing is fetched until the first request.</summary>
    public UiApi(UiSetup setup, MemberReports reports) =>
        (_cluster, _keys, _search) = (new ClusterEndpoints(setup, reports), new KeyEndpoints(setup), new SearchEndpoint(setup));

    /// <summary>Handles a request.</summary>
    /// <param name="name">Name of the endpoint.</param>
    /// <exception cref="RpcException">The request is refused.</exception>
    public Task AnswerAsync(HttpContext http, string name)
    {
        if (!HttpMethods.IsGet(http.Request.Method))
        {
            throw new RpcException(new Status(StatusCode.Unimplemented, "this endpoint needs GET"));
        }

        return name switch
        {
            "overview" => _cluster.OverviewAsync(http),
            "figures" => _cluster.FiguresAsync(http),
            "usage" => _cluster.UsageAsync(http),
            "tree" => _keys.TreeAsync(http),
            "key" => _keys.KeyAsync(http),
            "history" => _keys.HistoryAsync(http),
            "search" => _search.SearchAsync(http),
            "revision" => _keys.RevisionAsync(http),
            _ => throw new RpcException(new Status(StatusCode.NotFound, $"unknown endpoint {name}")),
        };
    }
}
