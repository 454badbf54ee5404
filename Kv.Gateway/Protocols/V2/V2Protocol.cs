using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.V2;
using Kv.Gateway.Http;

namespace Kv.Gateway.V2;

/// <summary>Serves the etcd v2 API on the client port: keys, members and statistics.</summary>
internal sealed class V2Protocol(ProtocolContext context) : IProtocol
{
    private const string Machines = "/v2/machines";

    /// <inheritdoc/>
    public IEnumerable<ClientRoute> Routes =>
        [new(V2Endpoints.Root + "/{**path}"), new(V2Members.Root + "/{member?}"), new(V2Stats.Root + "/{**page}"), new(Machines)];

    /// <inheritdoc/>
    public RequestDelegate Use(RequestDelegate next)
    {
        var client = new StoreClient(context.Node, context.Clock, context.Stopping);
        var watches = new V2Watches(client);
        var statistics = new V2Stats(context.Node, watches, context.Clock);
        var sampled = context.Sampled("v2", "wait", new V2Endpoints(client, new V2Store(client), watches, statistics).AnswerAsync);
        var keys = context.Audited(sampled);
        var members = context.Audited(new V2Members(context.Node).AnswerAsync);
        RequestDelegate stats = statistics.AnswerAsync, machines = MachinesAsync;
        return http => (http.Request.Path.Value switch
        {
            { } path when IsUnder(path, V2Endpoints.Root) => keys,
            { } path when IsUnder(path, V2Members.Root) && !path.AsSpan(V2Members.Root.Length).Trim('/').Contains('/') => members,
            { } path when IsUnder(path, V2Stats.Root) => stats,
            Machines => machines,
            _ => next,
        })(http);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static bool IsUnder(string path, string root) =>
        path.StartsWith(root, StringComparison.Ordinal) && (path.Length == root.Length || path[root.Length] == '/');

    private Task MachinesAsync(HttpContext http) => context.Node().PublishedState.Current is { Auth.IsEnabled: false } root
        ? TextResponses.Write(
            http, StatusCodes.Status200OK, TextResponses.Text, string.Join(", ", root.Members.All.SelectMany(static member => member.ClientUrls)))
        : V2Members.RefuseUserAsync(http);
}
