using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Gateway.Grpc;
using Kv.Gateway.Peers;

namespace Kv.Gateway.Http;

/// <summary>Serves etcd's peer endpoints, for tools and joining members. Also serves <c>/health</c>, which etcd has only on other ports.</summary>
/// <param name="node">The node; null while it starts.</param>
/// <param name="health">Handles <c>/health</c>.</param>
/// <param name="version">Handles <c>/version</c>.</param>
internal sealed class PeerPages(Func<KvNode?> node, RequestDelegate health, RequestDelegate version)
{
    private const string Json = "application/json", Promote = "/members/promote/";

    /// <summary>The pages that need the node. The promotion's path ends in a member's id.</summary>
    private static readonly Dictionary<string, Func<PeerPages, HttpContext, KvNode, Task>> _ofNode = new()
    {
        ["/version"] = static (pages, context, _) => pages.VersionAsync(context),
        ["/health"] = static (pages, context, _) => pages.HealthAsync(context),
        ["/members"] = static (_, context, node) => MembersAsync(context, node),
        ["/members/hashkv"] = static (_, context, node) => HashKvAsync(context, node),
        ["/downgrade/enabled"] = static (_, context, node) => DowngradeAsync(context, node),
        [Promote] = static (_, context, node) => PromoteAsync(context, node, context.Request.Path.Value![Promote.Length..]),
    };

    /// <summary>The pages that are served while the node starts.</summary>
    private static readonly Dictionary<string, RequestDelegate> _withoutNode = new()
    {
        ["/raft/probing"] = ProbeAsync,
        ["/raft"] = RequireUpgradeAsync,
        ["/akka"] = RequireUpgradeAsync,
    };

    /// <summary>All paths at a peer URL, and whether a protected member serves them without a credential.</summary>
    public static IEnumerable<(string Path, bool IsPublic)> Routes =>
        _ofNode.Keys.Concat(_withoutNode.Keys).Concat([ExitNotices.Path, KeySurvey.Path]).Select(static path => (path, PeerNetwork.IsPublic(path)));

    /// <summary>Creates the handler for the pages of a member.</summary>
    public static RequestDelegate Create(NodeHandle node, NodeMetrics metrics, ILogger log)
    {
        var probe = new NodeProbe(node.Get);
        return new PeerPages(() => node.Current, new HealthEndpoints(probe, metrics, log).Health, HttpEndpoints.Version(probe)).Answer;
    }

    public Task Answer(HttpContext context)
    {
        var path = context.Request.Path.Value ?? "";
        if (_withoutNode.TryGetValue(path, out var answer))
        {
            return answer(context);
        }

        if (node() is not { } started)
        {
            return TextResponses.Write(context, StatusCodes.Status503ServiceUnavailable, TextResponses.Text, PeerNetwork.Starting, noSniff: true);
        }

        var route = path.StartsWith(Promote, StringComparison.Ordinal) ? Promote : path;
        return _ofNode.TryGetValue(route, out var page) ? page(this, context, started) : TextResponses.NotFound(context);
    }

    private static Task ProbeAsync(HttpContext context) => TextResponses.Write(
        context, 200, TextResponses.Text,
        $"{{\"OK\":true,\"Now\":\"{DateTime.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss.fffffff'Z'", CultureInfo.InvariantCulture)}\"}}\n");

    private static Task RequireUpgradeAsync(HttpContext context) => TextResponses.Write(
        context, StatusCodes.Status426UpgradeRequired, TextResponses.Text, "this endpoint is for members and needs an HTTP/1.1 upgrade\n", noSniff: true);

    private Task VersionAsync(HttpContext context) => version(context);

    private Task HealthAsync(HttpContext context) => health(context);

    private static Task MembersAsync(HttpContext context, KvNode node)
    {
        if (!TextResponses.IsGet(context, out var refusal))
        {
            return refusal;
        }

        Identify(context, node);
        return TextResponses.Write(
            context, 200, Json,
            $"[{string.Join(',', node.PublishedState.Current.Members.All.Select(static member => Encoding.UTF8.GetString(member.ToJson())))}]\n");
    }

    private static Task DowngradeAsync(HttpContext context, KvNode node)
    {
        if (!TextResponses.IsGet(context, out var refusal))
        {
            return refusal;
        }

        Identify(context, node);
        return TextResponses.Write(context, 200, "text/plain", node.PublishedState.Current.DowngradeTarget is null ? "false" : "true");
    }

    /// <summary>Serves the hash of the keys at the revision in the request's body, as etcd's members ask for it.</summary>
    private static async Task HashKvAsync(HttpContext context, KvNode node)
    {
        if (!TextResponses.IsGet(context, out var refusal))
        {
            await refusal.ConfigureAwait(false);
            return;
        }

        if (context.Request.Headers["X-Etcd-Cluster-ID"].ToString() is { Length: > 0 } cluster && cluster != node.Status.Cluster.ToString())
        {
            await TextResponses.Write(
                context, StatusCodes.Status412PreconditionFailed, TextResponses.Text, "cluster ID mismatch\n", noSniff: true).ConfigureAwait(false);
            return;
        }

        if (await RevisionAsync(context).ConfigureAwait(false) is not { } revision)
        {
            await TextResponses.Write(
                context, StatusCodes.Status400BadRequest, TextResponses.Text, "error unmarshalling request\n", noSniff: true).ConfigureAwait(false);
            return;
        }

        var (error, hash, current) = await Task.Run(() =>
            (node.PublishedState.FindHash(revision, out var counted, out var newest), counted, newest)).ConfigureAwait(false);
        if (error != KvError.None)
        {
            await TextResponses.Write(
                context, StatusCodes.Status400BadRequest, TextResponses.Text,
                ErrorMap.Text(error).Replace("etcdserver: ", "", StringComparison.Ordinal) + "\n", noSniff: true).ConfigureAwait(false);
            return;
        }

        Identify(context, node);
        await TextResponses.Write(
            context, 200, Json,
            $"{{\"header\":{{\"revision\":{current}}},\"hash\":{hash.Hash},"
                + $"\"compact_revision\":{hash.CompactRevision},\"hash_revision\":{hash.HashRevision}}}").ConfigureAwait(false);
    }

    private static async Task PromoteAsync(HttpContext context, KvNode node, string text)
    {
        if (!HttpMethods.IsPost(context.Request.Method))
        {
            context.Response.Headers.Allow = "POST";
            await TextResponses.Write(
                context, StatusCodes.Status405MethodNotAllowed, TextResponses.Text, "Method Not Allowed\n", noSniff: true).ConfigureAwait(false);
            return;
        }

        Identify(context, node);
        if (!ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
        {
            await TextResponses.Write(
                context, StatusCodes.Status404NotFound, TextResponses.Text, $"member {text} not found in cluster\n", noSniff: true).ConfigureAwait(false);
            return;
        }

        var promoted = await node.Membership.PromoteAsync(new NodeId(id)).ConfigureAwait(false);
        if (promoted.Ok)
        {
            await TextResponses.Write(
                context, 200, Json,
                $"[{string.Join(',', promoted.Value!.All.Select(static member => Encoding.UTF8.GetString(member.ToJson())))}]\n").ConfigureAwait(false);
            return;
        }

        var (status, why) = promoted.Error switch
        {
            KvError.MemberNotFound => (StatusCodes.Status404NotFound, "membership: ID not found"),
            KvError.LearnerNotReady => (StatusCodes.Status412PreconditionFailed, "etcdserver: can only promote a learner member which is in sync with leader"),
            KvError.MemberNotLearner => (StatusCodes.Status412PreconditionFailed, "membership: can only promote a learner member"),
            var other => (StatusCodes.Status500InternalServerError, ErrorMap.Text(other)),
        };
        await TextResponses.Write(context, status, TextResponses.Text, why + "\n", noSniff: true).ConfigureAwait(false);
    }

    private static async Task<long?> RevisionAsync(HttpContext context)
    {
        try
        {
            using var json = await JsonDocument.ParseAsync(context.Request.Body, cancellationToken: context.RequestAborted).ConfigureAwait(false);
            return json.RootElement is { ValueKind: JsonValueKind.Object } request
                ? request.TryGetProperty("revision", out var revision) ? revision.TryGetInt64(out var number) ? number : null : 0
                : null;
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static void Identify(HttpContext context, KvNode node) => context.Response.Headers["X-Etcd-Cluster-Id"] = node.Status.Cluster.ToString();
}
