using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Event;
using Akka.Streams;
using Akka.Streams.Dsl;
using Kv.Client;
using Kv.Client.Administration;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Consumers;

public sealed class StreamConsumerTests : ConsumerSpec
{
    private static readonly KvRange _input = KvRange.Prefix("in/");

    private readonly ActorSystem _system = ActorSystem.Create("streams", "akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = [] }");

    [Fact]
    public async Task A_running_stream_with_a_quiet_range_survives_a_compaction_and_a_restart_of_the_server()
    {
        Start(new Plan());
        await PutAndWaitAsync("in/a");
        await CompactAsync();

        await RestartMemberAsync();
        await PutAndWaitAsync("in/b");

        Assert.Equal("Put in/a, Put in/b", GotText);
    }

    [Fact]
    public async Task A_stream_that_ends_has_committed_its_last_change_and_frees_the_consumer()
    {
        await PutManyAsync(5);
        var got = new List<string>();

        foreach (var count in (int[])[1, 3, 1])
        {
            await KvSource.Consume(Store, "test", _input).Take(count).Async()
                .RunWith(KvSink.Commit((change, _) => got.Add($"{change.Key}")), _system).WaitAsync(Eventually.Limit);
            Assert.Null(await Store.GetAsync("kv-consumers/test/owner"));
        }

        Assert.Equal(Enumerable.Range(0, 5).Select(static i => $"in/{i:D5}"), got);
    }

    [Fact]
    public async Task A_stream_without_a_sink_frees_the_consumer_when_it_ends()
    {
        await PutManyAsync(1);

        await KvSource.Consume(Store, "test", _input).RunWith(Sink.First<KvConsumerChange>(), _system).WaitAsync(Eventually.Limit);

        await Eventually.ReturnsAsync(() => Store.GetAsync("kv-consumers/test/owner"), static owner => owner is null);
    }

    [Fact]
    public async Task A_source_that_restarts_before_a_lasting_sink_takes_over_from_its_predecessor()
    {
        await PutManyAsync(1);
        var failures = 0;
        var restarts = RestartSettings.Create(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(10), randomFactor: 0);
        _ = RestartSource.OnFailuresWithBackoff(() => KvSource.Consume(Store, "test", _input).Select(FailOnce), restarts)
            .RunWith(KvSink.Commit(static (change, context) => context.Put($"copy/{change.Key}", "")), _system);
        await PutAndWaitAsync("in/a");

        await PutAndWaitAsync("in/fails");

        Assert.Equal([1L, 1L, 1L], (await Store.ListAsync(KvRange.Prefix("copy/"))).Select(static copy => copy.Version));

        KvConsumerChange FailOnce(KvConsumerChange change) => change.Key == "in/fails" && failures++ == 0 ? throw new FormatException("planted") : change;
    }

    [Fact]
    public async Task A_change_that_the_stream_drops_fails_it_and_is_not_lost()
    {
        await PutManyAsync(3);
        var filtered = KvSource.Consume(Store, "test", _input).Where(static change => change.Key != "in/00001");

        var failure = await Assert.ThrowsAsync<KvException>(() => filtered.RunWith(KvSink.Commit(static (_, _) => { }), _system));
        Start(new Plan());
        await PutAndWaitAsync("in/last");

        Assert.Contains("filter in the handler", failure.Message, StringComparison.Ordinal);
        Assert.Equal("Put in/00001, Put in/00002, Put in/last", GotText);
    }

    [Fact]
    public async Task The_lag_counts_the_revisions_since_the_oldest_waiting_change()
    {
        var lag = -1L;
        using var listener = new MeterListener { InstrumentPublished = Enable };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => lag = tags is [{ Value: "lagging" }] ? value : lag);
        listener.Start();
        var release = new TaskCompletionSource();
        Start(new Plan("lagging") { Handler = (_, _) => release.Task });
        await Eventually.ReturnsAsync(() => Store.GetAsync("kv-consumers/lagging/position"), static position => position is not null);
        await PutManyAsync(300);

        await Eventually.HoldsAsync(() => Measure() == 3, () => $"{lag}");
        release.SetResult();
        await Eventually.HoldsAsync(() => Measure() == 0, () => $"{lag}");

        long Measure()
        {
            listener.RecordObservableInstruments();
            return lag;
        }

        static void Enable(Instrument instrument, MeterListener listener)
        {
            if (instrument.Name == "kv.akka.consumer.lag")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_missing_server_is_logged_through_the_actor_system(bool isConsumer)
    {
        using var warnings = Inbox.Create(_system);
        _system.EventStream.Subscribe(warnings.Receiver, typeof(Warning));
        await using var missing = new KvClient($"http://127.0.0.1:{FreePorts.Next()}");

        _ = isConsumer
            ? KvSource.Consume(missing, "test", _input).RunWith(KvSink.Commit(static (_, _) => { }), _system)
            : KvSource.Watch(missing, _input).RunWith(Sink.Ignore<KvSourceEvent>(), _system);

        Assert.Contains("The cluster is unreachable", $"{await warnings.ReceiveAsync(Eventually.Limit)}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("in/", true)]
    [InlineData("secret/", false)]
    public async Task A_compaction_tells_a_user_only_about_a_range_that_the_user_may_read(string readable, bool hasRecord)
    {
        var first = Start(new Plan());
        await PutAndWaitAsync("in/a");
        await first.StopAsync();
        await Store.Auth.AddUserAsync("root", "root");
        await Store.Auth.GrantRoleAsync("root", "root");
        await Store.Auth.AddRoleAsync("shop");
        await Store.Auth.GrantPermissionAsync("shop", KvRange.Prefix("kv-consumers/test/"), KvAccess.ReadWrite);
        await Store.Auth.GrantPermissionAsync("shop", KvRange.Prefix(readable), KvAccess.Read);
        await Store.Auth.AddUserAsync("shop", "shop");
        await Store.Auth.GrantRoleAsync("shop", "shop");
        await Store.Auth.AddRoleAsync("monitor");
        await Store.Auth.GrantPermissionAsync("monitor", KvRange.Prefix("kv-consumers/"), KvAccess.Read);
        await Store.Auth.AddUserWithoutPasswordAsync("monitor");
        await Store.Auth.GrantRoleAsync("monitor", "monitor");
        await Store.Auth.EnableAsync();
        await using var root = new KvClient(new KvClientOptions { Endpoints = [Url], User = "root", Password = "root", Timeout = Eventually.Limit });
        await using var shop = new KvClient(new KvClientOptions { Endpoints = [Url], User = "shop", Password = "shop", Timeout = Eventually.Limit });

        await root.CompactAsync(await root.PutAsync("other", ""));
        await root.PutAsync("in/b", "");

        Assert.Equal(hasRecord, await shop.GetAsync("kv-consumers/test/quiet") is not null);
        var next = KvSource.Consume(shop, "test", _input).Take(1).RunWith(KvSink.Commit(static (_, _) => { }), _system).WaitAsync(Eventually.Limit);
        Assert.Equal(hasRecord, await Record.ExceptionAsync(() => next) is null);
    }

    [Theory]
    [InlineData("")]
    [InlineData("a/b")]
    [InlineData("line\nbreak")]
    public void A_name_that_cannot_be_part_of_a_key_is_refused(string name) => Assert.Throws<ArgumentException>(() => KvSource.Consume(Store, name, _input));

    public override async ValueTask DisposeAsync()
    {
        await _system.Terminate();
        await base.DisposeAsync();
    }

    protected override Started Start(Plan plan, Func<Change, Writes, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(plan);
        var options = new KvConsumerOptions { IncludeExisting = plan.IncludeExisting, ListAfterGap = plan.ListAfterGap };
        var stop = KillSwitches.Shared("stop");
        var running = KvSource.Consume(Store, plan.Name, KvRange.Prefix(plan.Prefix), options)
            .Via(stop.Flow<KvConsumerChange>())
            .RunWith(KvSink.Commit(HandleAsync), _system);
        var failure = running.ContinueWith(static ended => ended.Exception?.InnerException?.Message ?? "no failure", TaskScheduler.Default);
        return new Started(failure, StopAsync);

        Task StopAsync()
        {
            stop.Shutdown();
            return failure;
        }

        Task HandleAsync(KvConsumerChange change, KvConsumerContext context) => handler(
            new Change($"{change.Kind}", $"{change.Key}", change.Value.Memory, change.Revision),
            new Writes(
                async key => (await context.GetAsync(key))?.ToString(),
                (key, value) => context.Put(key, value),
                prefix => context.Delete(KvRange.Prefix(prefix)),
                context.CancellationToken));
    }
}
