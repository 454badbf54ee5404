using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.V2;
using Kv.Gateway.Http;

namespace Kv.Gateway.V2;

/// <summary>Serves the etcd v2 API on the client port: keys, members and statistics.</summary>
internal sealed class V2Protocol(ProtocolContext context) : IProtocol
{
    private const string Machines = "/v2/machines";

    /// <inheritdoc/>
    public IEnumerable<HttpRoute> Routes
    {
        get
        {
            var client = new StoreClient(context.Node, context.Clock, context.Stopping);
            var watches = new V2Watches(client);
            var statistics = new V2Stats(context.Node, watches, context.Clock);
            var keys = context.Sampled("v2", "wait", new V2Endpoints(client, new V2Store(client), watches, statistics).AnswerAsync);
            var members = context.Audited(new V2Members(context.Node).AnswerAsync);
            return
            [
                new(V2Endpoints.Root + HttpRoute.Below, context.Audited(keys)),
                new(V2Members.Root + HttpRoute.Below, http => IsBelowMember(http.Request.Path.Value) ? TextResponses.UnknownPath(http) : members(http)),
                new(V2Stats.Root + HttpRoute.Below, statistics.AnswerAsync),
                new(Machines, MachinesAsync),
            ];
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static bool IsBelowMember(string? path) => path.AsSpan(V2Members.Root.Length).Trim('/').Contains('/');

    private Task MachinesAsync(HttpContext http) => context.Node().PublishedState.Current is { Auth.IsEnabled: false } root
        ? TextResponses.Write(
            http, StatusCodes.Status200OK, TextResponses.Text, string.Join(", ", root.Members.All.SelectMany(static member => member.ClientUrls)))
        : V2Members.RefuseUserAsync(http);
}
