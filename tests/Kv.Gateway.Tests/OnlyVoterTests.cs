using System.Net;
using System.Text.Json.Nodes;
using Akka.Actor;
using Grpc.Core;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests;

/// <summary>A leader that is the only voter must wait for its store, because another member may have acknowledged a write that it has not applied.</summary>
public sealed class OnlyVoterTests
{
    private const string ConsulKey = "/v1/kv/key", V2Key = "/v2/keys/key";

    [Fact]
    public async Task The_only_voter_shows_the_writes_that_a_learner_has_acknowledged()
    {
        await using var leader = await Member.StartAsync();
        await using var learner = await leader.AddAsync(isLearner: true);
        await NodeHost.FailsAsync(
            StatusCode.FailedPrecondition, "etcdserver: rpc not supported for learner", learner.Kv.PutAsync(new() { Key = NodeHost.B("key") }));

        await AssertCurrentAsync(leader, learner, afterWrites: static () => Task.CompletedTask);
    }

    [Fact]
    public async Task The_last_voter_shows_the_writes_that_a_removed_member_has_acknowledged()
    {
        await using var leader = await Member.StartAsync();
        await using var follower = await leader.AddAsync(isLearner: false);

        await AssertCurrentAsync(leader, follower, afterWrites: () =>
        {
            // The leader would wait for its store first. The follower may stop before it answers.
            _ = follower.Node.Membership.RemoveAsync(follower.Node.Status.Self);
            return Eventually.HoldsAsync(() => leader.Node.Status.Raft.IsSoleVoter);
        });
    }

    [Fact]
    public async Task The_only_voter_refuses_no_write_for_an_alarm_that_a_learner_has_cleared()
    {
        await using var leader = await Member.StartAsync();
        await using var learner = await leader.AddAsync(isLearner: true);
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace };
        await leader.Maintenance.AlarmAsync(alarm);

        Task<Outcome<PutResponse>> put;
        using (leader.SuspendStore())
        {
            alarm.Action = AlarmRequest.Types.AlarmAction.Deactivate;
            Assert.True((await learner.Node.ProposeAsync<AlarmResponse>(new InternalRaftRequest { Alarm = alarm })).Ok);
            put = leader.Node.ProposeAsync<PutResponse>(new InternalRaftRequest { Put = new PutRequest { Key = NodeHost.B("key") } });
        }

        Assert.Equal(KvError.None, (await put).Error);
    }

    [Fact]
    public async Task A_Consul_session_is_renewed_at_every_member_while_their_stores_are_busy()
    {
        await using var leader = await Member.StartAsync();
        await using var learner = await leader.AddAsync(isLearner: true);
        var session = await learner.CreateSessionAsync();
        await leader.Node.Reads.LinearizableAsync(TestContext.Current.CancellationToken);

        Task write;
        using (leader.SuspendStore())
        using (learner.SuspendStore())
        {
            var committed = leader.Node.Status.CommitIndex;
            write = leader.Kv.PutAsync(new PutRequest { Key = NodeHost.B("key") }).ResponseAsync;
            await Eventually.HoldsAsync(() => leader.Node.Status.CommitIndex > committed);

            Assert.Equal(HttpStatusCode.OK, (await leader.ConsulAsync(HttpMethod.Put, $"/v1/session/renew/{session}")).Status);
            Assert.Equal(HttpStatusCode.OK, (await learner.ConsulAsync(HttpMethod.Put, $"/v1/session/renew/{session}")).Status);
            Assert.False(write.IsCompleted);
        }

        await write;
    }

    /// <summary>Writes at the other member while the leader's store is suspended, and then asks the leader for these writes.</summary>
    private static async Task AssertCurrentAsync(Member leader, Member other, Func<Task> afterWrites)
    {
        await other.WriteAsync("old");
        await leader.Node.Reads.LinearizableAsync(TestContext.Current.CancellationToken);
        Task<(HttpStatusCode Status, string Body)> consistent, quorum, renewal;
        using (leader.SuspendStore())
        {
            await other.WriteAsync("new");
            var session = await other.CreateSessionAsync();
            await afterWrites();

            consistent = await BeginAsync(leader, () => leader.ConsulAsync(HttpMethod.Get, $"{ConsulKey}?consistent&raw"));
            quorum = await BeginAsync(leader, () => leader.V2Async(HttpMethod.Get, $"{V2Key}?quorum=true"));
            renewal = await BeginAsync(leader, () => leader.ConsulAsync(HttpMethod.Put, $"/v1/session/renew/{session}"));
        }

        var v2Value = (string?)JsonNode.Parse((await quorum).Body)!["node"]?["value"];
        Assert.Equal(("new", "new", HttpStatusCode.OK), ((await consistent).Body, v2Value, (await renewal).Status));
    }

    /// <summary>Sends a call, and returns it as soon as it is answered or waits for the member's store.</summary>
    private static async Task<Task<T>> BeginAsync<T>(Member member, Func<Task<T>> send)
    {
        var state = member.Node.PublishedState;
        var waiters = state.Waiters;
        var call = send();
        await Eventually.HoldsAsync(() => call.IsCompleted || state.Waiters > waiters);
        return call;
    }

    private sealed class Suspension(IInternalActorRef actor) : IDisposable
    {
        public void Dispose() => actor.Resume();
    }

    /// <summary>A member with Consul's API and etcd's v2 API. Its election timeout is so long that the first member stays the leader.</summary>
    private sealed class Member(string name, string peerUrl, string consulUrl, string cluster, string state) : NodeHost(
        "kv.raft.slow-leader-timeout = 0s",
        "--enable-v2",
        "--enable-consul",
        "--election-timeout=30000",
        "--strict-reconfig-check=false",
        $"--name={name}",
        $"--listen-consul-urls={consulUrl}",
        "--listen-consul-dns=127.0.0.1:0",
        $"--listen-peer-urls={peerUrl}",
        $"--initial-advertise-peer-urls={peerUrl}",
        $"--initial-cluster={cluster}",
        $"--initial-cluster-state={state}")
    {
        private string PeerUrl => Node.Settings.AdvertisePeerUrls[0];

        public static Task<Member> StartAsync()
        {
            var url = FreeUrl();
            return StartAsync("first", url, $"first={url}", "new");
        }

        public async Task<Member> AddAsync(bool isLearner)
        {
            var url = FreeUrl();
            await Cluster.MemberAddAsync(new() { PeerURLs = { url }, IsLearner = isLearner });
            return await StartAsync("second", url, $"first={PeerUrl},second={url}", "existing");
        }

        /// <summary>Stops the store from applying entries, until the result is disposed.</summary>
        public Suspension SuspendStore()
        {
            var store = (IInternalActorRef)Node.Actors.Store;
            store.Suspend();
            return new Suspension(store);
        }

        public async Task WriteAsync(string value)
        {
            Assert.Equal((HttpStatusCode.OK, "true"), await ConsulAsync(HttpMethod.Put, ConsulKey, value));
            var v2 = await V2Async(HttpMethod.Put, $"{V2Key}?value={value}");
            Assert.True(v2.Status is HttpStatusCode.OK or HttpStatusCode.Created, v2.Body);
        }

        public async Task<string> CreateSessionAsync()
        {
            var (status, body) = await ConsulAsync(HttpMethod.Put, "/v1/session/create", """{"TTL": "600s", "Node": "first", "NodeChecks": []}""");
            Assert.True(status == HttpStatusCode.OK, body);
            return (string)JsonNode.Parse(body)!["ID"]!;
        }

        public Task<(HttpStatusCode Status, string Body)> ConsulAsync(HttpMethod method, string path, string? body = null) =>
            SendAsync(method, consulUrl + path, body);

        public Task<(HttpStatusCode Status, string Body)> V2Async(HttpMethod method, string path) => SendAsync(method, $"http://{Endpoint}{path}", null);

        private static string FreeUrl() => $"http://127.0.0.1:{FreePorts.Next()}";

        private static async Task<Member> StartAsync(string name, string peerUrl, string cluster, string state)
        {
            var member = new Member(name, peerUrl, FreeUrl(), cluster, state);
            await member.InitializeAsync();
            await Eventually.HoldsAsync(() => new ServiceCatalog(member.Node.PublishedState.Current.Kv).Nodes().Any(node => node.Node == name));
            return member;
        }

        private static async Task<(HttpStatusCode Status, string Body)> SendAsync(HttpMethod method, string url, string? body)
        {
            using var http = new HttpClient { Timeout = ServiceHost.Patience };
            using var request = new HttpRequestMessage(method, url);
            request.Content = body is null ? null : new StringContent(body);
            using var response = await http.SendAsync(request);
            return (response.StatusCode, (await response.Content.ReadAsStringAsync()).TrimEnd());
        }
    }
}
