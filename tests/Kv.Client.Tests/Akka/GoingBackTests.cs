using System.Collections.Concurrent;
using Akka.Actor;
using Kv.Client.Akka;
using Kv.Client.Connections;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests.Akka;

/// <summary>Takes each way of going back in time while a lock holder, a watcher and a consumer run.</summary>
[SystemTier(Suite.Core)]
public sealed class GoingBackTests : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("going-back", "akka.loglevel = OFF");
    private readonly CancellationTokenSource _end = new();

    public static TheoryData<string> Ways => [.. WayBack.All.Keys];

    [Theory, MemberData(nameof(Ways))]
    public async Task No_client_mistakes_the_new_history_for_the_lost_one(string name)
    {
        var way = WayBack.All[name];
        await using var cluster = await ProcessCluster.StartAsync(way.Members);
        await using var kv = new KvClient(new KvClientOptions { Endpoints = cluster.Urls, Timeout = PatientTestKit.Patience });
        await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromHours(1));
        await kv.PutAsync("old-lock", "first", lease);
        var oldest = await kv.PutAsync("in/a", "");
        await kv.CompactAsync(oldest);
        var running = Consume(kv, "running");
        await UntilConsumedAsync(kv, "running", running, "a");
        await way.KeepAsync(cluster);

        var lostToken = await kv.PutAsync("lock", "first", lease);
        var watched = new ConcurrentQueue<string>();
        var watching = WatchAsync(kv, oldest, watched);
        await kv.PutAsync("in/lost", "");
        await UntilConsumedAsync(kv, "running", running, "a lost");
        await Eventually.HoldsAsync(() => watched.Contains("Put in/lost"));
        await Task.WhenAll(cluster.Where(static member => member.IsRunning).Select(static member => member.KillAsync()));
        var continuing = await way.PrepareAsync(cluster);
        await Task.WhenAll(continuing.Select(static member => member.LaunchAsync()));

        var pacedAs = TimeSpan.FromSeconds(10);                // by the lease's own TTL, a failed attempt is repeated only after minutes
        var renewal = await new LeaseRenewal(kv.Connection, lease.Id, pacedAs).RenewAsync(_end.Token);
        Assert.Equal(0, renewal?.Seconds);
        Assert.Equal("first", $"{(await kv.GetAsync("old-lock"))?.Value}");
        Assert.True(await kv.TryPutAsync("lock", "second", seenRevision: 0) > lostToken + 1000);
        await Assert.ThrowsAsync<KvCompactedException>(() => kv.GetAsync("lock", new KvReadOptions { Revision = lostToken }));

        await Eventually.HoldsAsync(() => watching.IsCompleted || watched.Count == 4);
        await kv.PutAsync("in/b", "");
        await Eventually.HoldsAsync(() => watching.IsCompleted || watched.Count == 5);
        Assert.Equal(["Put in/a", "Put in/lost", "Reset ", "Put in/a", "Put in/b"], watched);

        await UntilConsumedAsync(kv, "running", running, "a b");
        await UntilConsumedAsync(kv, "new", Consume(kv, "new"), "a b");
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
        _system.Dispose();
    }

    private static async Task UntilConsumedAsync(KvClient kv, string name, Task consumer, string expected)
    {
        await Eventually.ReturnsAsync(() => kv.GetAsync($"out/{name}"), list => consumer.IsCompleted || $"{list?.Value}" == expected);
        Assert.False(consumer.IsCompleted, $"{consumer.Exception}");
    }

    /// <summary>Runs a consumer that lists the names of the changed keys in one key, so that a missing or a repeated change shows.</summary>
    private Task Consume(KvClient kv, string name)
    {
        return KvSource.Consume(kv, name, KvRange.Prefix("in/")).RunWith(KvSink.Commit(AppendAsync), _system);

        async Task AppendAsync(KvConsumerChange change, KvConsumerContext context)
        {
            var list = await context.GetAsync($"out/{name}");
            context.Put($"out/{name}", $"{list} {change.Key.ToString()["in/".Length..]}".Trim());
        }
    }

    private async Task WatchAsync(KvClient kv, long from, ConcurrentQueue<string> watched)
    {
        await foreach (var change in kv.WatchAsync(KvRange.Prefix("in/"), new KvWatchOptions { FromRevision = from }, _end.Token))
        {
            watched.Enqueue($"{change.Kind} {change.Key}");
        }
    }
}
