using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Kv.Actors.Adapters.V2;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Http;

namespace Kv.Gateway.V2;

/// <summary>Serves etcd's v2 statistics under <c>/v2/stats</c>: about this member, its followers, and the key requests that it has served.</summary>
/// <remarks>The latencies come from the pings that members send each other once a second.</remarks>
internal sealed class V2Stats(Func<KvNode> node, V2Watches watches, TimeProvider clock)
{
    /// <summary>The path of the pages.</summary>
    public const string Root = "/v2/stats";

    private static readonly string[] _actions = ["gets", "sets", "delete", "update", "create", "compareAndSwap", "compareAndDelete"];
    private readonly ConcurrentDictionary<(string Action, bool IsSuccess), long> _calls = new();
    private readonly DateTimeOffset _started = clock.GetUtcNow();

    public Task AnswerAsync(HttpContext http)
    {
        if (!TextResponses.IsGet(http, out var refusal))
        {
            return refusal;
        }

        if (node().PublishedState.Current.Auth.IsEnabled)
        {
            return V2Members.RefuseUserAsync(http);
        }

        return http.Request.Path.Value![Root.Length..] switch
        {
            "/self" => V2Members.WriteAsync(http, StatusCodes.Status200OK, Self()),
            "/leader" when node().Status.Raft.IsLeader => V2Members.WriteAsync(http, StatusCodes.Status200OK, Followers()),
            "/leader" => V2Members.RefuseAsync(http, StatusCodes.Status403Forbidden, "not current leader"),
            "/store" => V2Members.WriteAsync(http, StatusCodes.Status200OK, Store()),
            _ => TextResponses.NotFound(http),
        };
    }

    /// <summary>Counts a request to the key tree by its action and outcome.</summary>
    public void Count(V2Request request, bool isSuccess)
    {
        var isDelete = request.Operation == V2Operation.Delete;
        var action = request.Operation == V2Operation.Get ? "gets"
            : request.IsCompare ? isDelete ? "compareAndDelete" : "compareAndSwap"
            : isDelete ? "delete"
            : request.Operation == V2Operation.CreateInOrder || request.MustExist == false ? "create"
            : request.MustExist == true ? "update"
            : "sets";
        _calls.AddOrUpdate((action, isSuccess), 1, static (_, count) => count + 1);
    }

    private JsonObject Self()
    {
        var (root, status) = (node().PublishedState.Current, node().Status);
        var (leader, now) = (new NodeId(status.Raft.Leader), clock.GetUtcNow());
        var uptime = status.Raft.HasLeader ? MonotonicTime.Now(clock).Since(status.LeaderSince) : TimeSpan.Zero;
        return new JsonObject
        {
            ["name"] = root.Members.Find(status.Self)?.Name ?? "",
            ["id"] = Id(status.Self),
            ["state"] = status.Raft.IsLeader ? "StateLeader" : "StateFollower",
            ["startTime"] = Time(_started),
            ["leaderInfo"] = new JsonObject { ["leader"] = Id(leader), ["uptime"] = GoDuration.Format(uptime), ["startTime"] = Time(now - uptime) },
            ["recvAppendRequestCnt"] = node().Peers.AppendsReceived,
            ["sendAppendRequestCnt"] = node().Peers.AppendsSent,
        };
    }

    private JsonObject Followers()
    {
        var followers = new JsonObject();
        foreach (var id in node().Peers.Members)
        {
            var latency = node().Peers.Latency(id);
            followers[Id(id)] = new JsonObject
            {
                ["latency"] = new JsonObject
                {
                    ["current"] = latency.Last.TotalMilliseconds,
                    ["average"] = latency.Average.TotalMilliseconds,
                    ["standardDeviation"] = latency.StandardDeviation.TotalMilliseconds,
                    ["minimum"] = latency.Least.TotalMilliseconds,
                    ["maximum"] = latency.Most.TotalMilliseconds,
                },
                ["counts"] = new JsonObject { ["fail"] = node().Metrics.Peers.SentFailures.With(id.ToString()).Value, ["success"] = latency.Count },
            };
        }

        return new JsonObject { ["leader"] = Id(node().Status.Self), ["followers"] = followers };
    }

    private JsonObject Store()
    {
        var counts = new JsonObject();
        foreach (var action in _actions)
        {
            counts[action + "Success"] = _calls.GetValueOrDefault((action, true));
            counts[action + "Fail"] = _calls.GetValueOrDefault((action, false));
        }

        counts["expireCount"] = watches.Expired;
        counts["watchers"] = watches.Waiting;
        return counts;
    }

    private static string Id(NodeId id) => $"{id.Value:x}";

    private static string Time(DateTimeOffset time) => time.UtcDateTime.ToString("O", System.Globalization.CultureInfo.InvariantCulture);
}
