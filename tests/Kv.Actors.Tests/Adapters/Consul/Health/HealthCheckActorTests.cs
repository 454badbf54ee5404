using System.Collections.Concurrent;
using Akka.Actor;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Health;

/// <summary>Tests the actor that runs health checks. Each call of a check arrives at the test actor, and the test answers it.</summary>
public sealed class HealthCheckActorTests : ConsulActorTest
{
    private readonly RecordingLog _log = new();

    private ServiceCatalog Catalog => new(State);

    private long Published => State.Count(KeyRange.Prefix("services/web/"));

    [Fact]
    public async Task An_instance_is_published_while_its_check_passes_and_its_sessions_end_when_it_fails()
    {
        await StartActorAsync();
        await RegisterAsync("web-1");
        await AnswerAsync(CheckDefinition.Passing);
        await UntilAsync(() => Published == 1);
        var (dependent, independent) = (await CreateSessionAsync(default, "web-1"), await CreateSessionAsync());
        Assert.True(await AcquireAsync("k", dependent));

        await AnswerAsync(CheckDefinition.Critical);
        await UntilAsync(() => Published == 0 && ConsulEntry.Find(State, "k"u8)!.Meta.Session.Length == 0);
        Assert.Equal(independent.Id, Assert.Single(Session.List(State)).Id);
    }

    [Fact]
    public async Task A_session_ends_when_its_check_is_removed()
    {
        await StartActorAsync();
        await RegisterAsync("web-1");
        await AnswerAsync(CheckDefinition.Passing);
        await UntilAsync(() => Published == 1);
        await CreateSessionAsync(default, "web-1");

        Assert.Null(await Consul.Agent.DeregisterCheckAsync(Store.Member, "web-1"));
        await UntilAsync(() => !Session.List(State).Any());
    }

    [Fact]
    public async Task An_instance_that_stays_critical_is_deregistered()
    {
        await StartActorAsync();
        await RegisterAsync("web-1", deregisterAfter: TimeSpan.FromMilliseconds(50));
        await UntilAsync(() => Catalog.Service("web").Count == 0);
        Assert.Contains("removed web web-1", _log.Lines);
    }

    /// <summary>There are also more results than writes may run at a time.</summary>
    [Fact]
    public async Task No_instance_is_missed_when_the_queue_overflows()
    {
        const int count = 100;
        await StartActorAsync(maxQueuedKeys: 1);
        await Task.WhenAll(Enumerable.Range(0, count).Select(i => RegisterAsync($"web-{i}")));
        var calls = new List<Call>();
        while (calls.Count < count)
        {
            calls.Add(await NextCallAsync());
        }

        calls.ForEach(static call => call.Response.SetResult(new CallResult(CheckDefinition.Passing, "")));
        await UntilAsync(() => Published == count);
        Assert.Empty(_log.Lines);
    }

    [Fact]
    public async Task A_check_that_the_shutdown_cancels_is_not_stored_as_critical()
    {
        var actor = await WatchAsync(await StartActorAsync());
        await RegisterAsync("web-1");
        await AnswerAsync(CheckDefinition.Passing);
        await UntilAsync(() => Published == 1);
        await NextCallAsync();

        await Stopping.CancelAsync();
        await ExpectTerminatedAsync(actor, cancellationToken: TestContext.Current.CancellationToken);
        await Store.Node.Context.CommitAsync(new Actors.Extensions.KvTxn().Put("after", "any write of the actor"));
        Assert.Equal(CheckDefinition.Passing, Catalog.Check("a", "web-1")?.Check.Status);
    }

    private async Task<IActorRef> StartActorAsync(int maxQueuedKeys = 100)
    {
        var (member, writer) = (new MemberNode(Store, "a.invalid", 8500), new HealthWriter(Store, Consul.Sessions));
        var setup = new HealthCheckSetup(Store, Consul.Feed, member, writer, new ProbeCaller(TestActor), _log) { MaxQueuedKeys = maxQueuedKeys };
        var actor = Sys.ActorOf(ActorProps.Of(() => new HealthCheckActor(setup)));
        await UntilAsync(() => Catalog.Node("a") is { IsRunningMember: true });
        return actor;
    }

    private async Task RegisterAsync(string id, TimeSpan? deregisterAfter = null)
    {
        var check = new CheckDefinition(
            id, id, CheckDefinition.TcpType, Interval: CheckLimits.MinInterval, DeregisterAfter: deregisterAfter, Target: "web.invalid:80");
        var service = new ServiceRecord(id, "web", "a", Port: 80, Checks: [check]);
        Assert.Null(await Consul.Agent.RegisterAsync(Store.Member, new StoreView(Store.LocalState, KeyAccess.All), service, replacesChecks: false));
    }

    private async Task<Call> NextCallAsync() => await ExpectMsgAsync<Call>(cancellationToken: TestContext.Current.CancellationToken);

    private async Task AnswerAsync(string status) => (await NextCallAsync()).Response.SetResult(new CallResult(status, ""));

    private sealed record Call(TaskCompletionSource<CallResult> Response);

    private sealed class ProbeCaller(IActorRef probe) : ICheckCaller
    {
        public Task<CallResult> CallAsync(CheckDefinition check, CancellationToken cancel)
        {
            var call = new Call(new TaskCompletionSource<CallResult>());
            probe.Tell(call, ActorRefs.NoSender);
            return call.Response.Task.WaitAsync(cancel);
        }
    }

    private sealed class RecordingLog : IHealthLog
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public void ServiceRemoved(string service, string id) => Lines.Enqueue($"removed {service} {id}");

        public void WriteFailed(string key, AdapterError error) => Lines.Enqueue($"{key}: {error}");

        public void Failed(Exception failure) => Lines.Enqueue(failure.ToString());
    }
}
