using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Replication;
using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;

namespace Kv.Gateway.V2;

/// <summary>Serves etcd's v2 members API under <c>/v2/members</c>, with the same membership operations as the v3 API.</summary>
internal sealed class V2Members(Func<KvNode> node)
{
    /// <summary>The path of the list.</summary>
    public const string Root = "/v2/members";

    private const int MaxBodyBytes = 64 * 1024;

    private const string Json = "application/json";

    private static readonly JsonSerializerOptions _options = new() { Encoder = JsonBody.Format.Encoder };

    public async Task AnswerAsync(HttpContext http)
    {
        var (state, name) = (node().PublishedState.Current, http.Request.Path.Value![Root.Length..].Trim('/'));
        http.Response.Headers["X-Etcd-Cluster-Id"] = node().Status.Cluster.ToString();
        if (state.Auth.IsEnabled)
        {
            await RefuseUserAsync(http).ConfigureAwait(false);
            return;
        }

        if (!LearnerRule.Allows(node().Status.Raft, CallKind.EtcdV2))
        {
            await RefuseAsync(http, KvError.NotSupportedForLearner, name).ConfigureAwait(false);
            return;
        }

        await ((http.Request.Method, name) switch
        {
            ("GET", "") => WriteAsync(http, StatusCodes.Status200OK, new JsonObject { ["members"] = new JsonArray([.. state.Members.All.Select(Describe)]) }),
            ("GET", "leader") => state.Members.Find(new NodeId(node().Status.Raft.Leader)) is { } leader
                ? WriteAsync(http, StatusCodes.Status200OK, Describe(leader))
                : RefuseAsync(http, StatusCodes.Status503ServiceUnavailable, "During election"),
            ("GET", _) => RefuseAsync(http, StatusCodes.Status404NotFound, "Not found"),
            ("POST", "") => AddAsync(http),
            ("PUT", { Length: > 0 }) => UpdateAsync(http, name),
            ("DELETE", { Length: > 0 }) => RemoveAsync(http, name),
            _ => TextResponses.Write(http, StatusCodes.Status405MethodNotAllowed, TextResponses.Text, "Method Not Allowed\n", noSniff: true),
        }).ConfigureAwait(false);
    }

    private async Task AddAsync(HttpContext http)
    {
        if (await ReadUrlsAsync(http).ConfigureAwait(false) is not { } urls || await IsRefusedAsync(http).ConfigureAwait(false))
        {
            return;
        }

        var (members, added) = await node().Membership.AddAsync(urls, isLearner: false).ConfigureAwait(false);
        await (members.Ok
            ? WriteAsync(http, StatusCodes.Status201Created, Describe(members.Value.Find(added)!))
            : RefuseAsync(http, members.Error, "")).ConfigureAwait(false);
    }

    private async Task UpdateAsync(HttpContext http, string name)
    {
        if (!TryParse(name, out var id))
        {
            await RefuseAsync(http, KvError.MemberNotFound, name).ConfigureAwait(false);
        }
        else if (await ReadUrlsAsync(http).ConfigureAwait(false) is { } urls && !await IsRefusedAsync(http).ConfigureAwait(false))
        {
            await EndAsync(http, await node().Membership.UpdateAsync(id, urls).ConfigureAwait(false), name).ConfigureAwait(false);
        }
    }

    private async Task RemoveAsync(HttpContext http, string name)
    {
        if (TryParse(name, out var id) && node().PublishedState.Current.Members.WasRemoved(id))
        {
            await RefuseAsync(http, StatusCodes.Status410Gone, $"Member permanently removed: {name}").ConfigureAwait(false);
            return;
        }

        if (await IsRefusedAsync(http).ConfigureAwait(false))
        {
            return;
        }

        await EndAsync(
            http, id.Value == 0 ? KvError.MemberNotFound : await node().Membership.RemoveAsync(id).ConfigureAwait(false), name).ConfigureAwait(false);
    }

    /// <summary>Rejects a change if a linearizable read shows that auth is enabled. The local state may not show that yet.</summary>
    private async Task<bool> IsRefusedAsync(HttpContext http)
    {
        var root = await node().Reads.LinearizableAsync(http.RequestAborted).ConfigureAwait(false);
        var error = root.Ok ? root.Value.CheckAdmin(AuthCaller.Anonymous) : root.Error;
        if (error == KvError.None)
        {
            return false;
        }

        await (error == KvError.UserEmpty ? RefuseUserAsync(http) : RefuseAsync(http, error, "")).ConfigureAwait(false);
        return true;
    }

    /// <summary>Refuses a request because auth is on.</summary>
    public static Task RefuseUserAsync(HttpContext http) => RefuseAsync(http, StatusCodes.Status401Unauthorized, "Insufficient credentials");

    private static Task EndAsync(HttpContext http, Outcome<MemberSet> changed, string name)
    {
        http.Response.StatusCode = StatusCodes.Status204NoContent;
        return changed.Ok ? Task.CompletedTask : RefuseAsync(http, changed.Error, name);
    }

    private static bool TryParse(string name, out NodeId id)
    {
        var isId = ulong.TryParse(name, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value);
        id = new NodeId(value);
        return isId;
    }

    /// <summary>Reads the peer URLs from the body. If they are missing or invalid, it sends the error and returns null.</summary>
    private static async Task<List<string>?> ReadUrlsAsync(HttpContext http)
    {
        var type = http.Request.ContentType ?? "";
        if (type.Split(';')[0].Trim() != Json)
        {
            await RefuseAsync(http, StatusCodes.Status415UnsupportedMediaType, $"Bad Content-Type {type}, accept {Json}").ConfigureAwait(false);
            return null;
        }

        if (await CommandHttp.ReadBodyAsync(http, MaxBodyBytes).ConfigureAwait(false) is not { } json)
        {
            await RefuseAsync(http, StatusCodes.Status413RequestEntityTooLarge, $"the request exceeds {MaxBodyBytes} bytes").ConfigureAwait(false);
            return null;
        }

        string? problem = null;
        var urls = new List<string>();
        try
        {
            var body = JsonNode.Parse(json.Span);
            foreach (var text in (body?["peerURLs"]?.AsArray() ?? []).Select(static url => (string?)url ?? ""))
            {
                problem ??= KvUrl.TryParse(text, out var url) ?? (url.IsConnectable ? null : $"{text} is not an address that peers can connect to");
                urls.Add(text);
            }
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            problem = malformed.Message;
        }

        if (problem is null && urls.Count > 0)
        {
            return urls;
        }

        await RefuseAsync(http, StatusCodes.Status400BadRequest, problem ?? "no valid URLs given").ConfigureAwait(false);
        return null;
    }

    private static JsonObject Describe(ClusterMember member) => new()
    {
        ["id"] = $"{member.Id.Value:x}",
        ["name"] = member.Name,
        ["peerURLs"] = new JsonArray([.. member.PeerUrls.Select(static url => JsonValue.Create(url))]),
        ["clientURLs"] = new JsonArray([.. member.ClientUrls.Select(static url => JsonValue.Create(url))]),
    };

    private static Task RefuseAsync(HttpContext http, KvError error, string name) => error switch
    {
        KvError.MemberNotFound => RefuseAsync(http, StatusCodes.Status404NotFound, $"No such member: {name}"),
        KvError.PeerURLExist => RefuseAsync(http, StatusCodes.Status409Conflict, "membership: peerURL exists"),
        KvError.MemberExist => RefuseAsync(http, StatusCodes.Status409Conflict, "membership: ID exists"),
        _ => RefuseAsync(http, StatusCodes.Status500InternalServerError, ErrorMap.Text(error)),
    };

    public static Task RefuseAsync(HttpContext http, int status, string message) =>
        TextResponses.Write(http, status, Json, new JsonObject { ["message"] = message }.ToJsonString(_options));

    /// <summary>Responds with an object.</summary>
    public static Task WriteAsync(HttpContext http, int status, JsonObject body) => TextResponses.Write(http, status, Json, body.ToJsonString(_options) + "\n");
}
