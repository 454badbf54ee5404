using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Watch;
using Kv.Gateway.Config;
using Kv.Gateway.Http;

namespace Kv.Gateway.V2;

/// <summary>etcd's v2 statistics under <c>/v2/stats</c>: of this member, of its followers while it leads, and of the key tree's calls that it served.</summary>
/// <remarks>Latencies are those of pings, which members send each other once a second.</remarks>
/// <param name="node">Returns the node.</param>
/// <param name="clock">Its time is the answers'.</param>
internal sealed class V2Stats(Func<KvNode> node, TimeProvider clock)
{
    /// <summary>The path of the pages.</summary>
    public const string Root = "/v2/stats";

    private static readonly string[] _actions = ["gets", "sets", "delete", "update", "create", "compareAndSwap", "compareAndDelete"];
    private readonly ConcurrentDictionary<(string Action, bool IsSuccess), long> _calls = new();
    private readonly DateTimeOffset _started = clock.GetUtcNow();
    private long _expired;
    private int _watchers;
    private int _isCounting;                                   // whether a watch counts what expires

    /// <summary>Serves one page.</summary>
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

    /// <summary>Counts a call to the key tree by what it asked for and how it ended.</summary>
    public void Count(V2Request request, bool isSuccess)
    {
        var isDelete = HttpMethods.IsDelete(request.Method);
        var action = HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method) ? "gets"
            : request.IsCompare ? isDelete ? "compareAndDelete" : "compareAndSwap"
            : isDelete ? "delete"
            : HttpMethods.IsPost(request.Method) || request.MustExist == false ? "create"
            : request.MustExist == true ? "update"
            : "sets";
        _calls.AddOrUpdate((action, isSuccess), 1, static (_, count) => count + 1);
    }

    /// <summary>Counts a client that waits, or with -1 one that does no longer.</summary>
    public void CountWatcher(int change) => Interlocked.Add(ref _watchers, change);

    /// <summary>Begins to count the nodes that expire, unless that is being done: from the first call to the key tree on.</summary>
    public void CountExpired()
    {
        if (Interlocked.Exchange(ref _isCounting, 1) == 0)
        {
            _ = CountExpiredAsync();
        }
    }

    private async Task CountExpiredAsync()
    {
        try
        {
            var watch = await node().OpenWatchAsync(batch =>
            {
                foreach (var response in batch.Responses)
                {
                    Interlocked.Add(ref _expired, V2Tree.EventsIn(response).Count(static told => told.Action == "expire"));
                }

                return Task.CompletedTask;
            }).ConfigureAwait(false);
            await watch.CreateAsync(new WatchSpec { Range = V2Tree.Keys, StartRevision = node().PublishedState.Current.Kv.CurrentRevision + 1, PrevKv = true }).ConfigureAwait(false);
            await watch.Ended.ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _isCounting, 0);                // the next call begins again
        }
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

        counts["expireCount"] = Volatile.Read(ref _expired);
        counts["watchers"] = Volatile.Read(ref _watchers);
        return counts;
    }

    private static string Id(NodeId id) => $"{id.Value:x}";

    private static string Time(DateTimeOffset time) => time.UtcDateTime.ToString("O", System.Globalization.CultureInfo.InvariantCulture);
}
