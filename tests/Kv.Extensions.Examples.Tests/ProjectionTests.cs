using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Persistence.Query;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

public sealed class ProjectionTests
{
    private const string Check = "kv-projection-sales";
    private const string OffsetKey = "akka/projections/sales/offset";

    /// <summary>Counts the items of <see cref="Orders"/> in the store.</summary>
    internal static async Task CountAsync(EventEnvelope envelope, KvProjectionContext context)
    {
        var item = ((Ordered)envelope.Event).Item;
        var count = await context.GetAsync(item) is { } stored ? int.Parse(stored.Span, CultureInfo.InvariantCulture) : 0;
        Assert.NotEqual(TestMember.StoreThread, Thread.CurrentThread.Name);
        context.Put(item, $"{count + 1}");
    }

    /// <summary>Waits for the projection <c>sales</c>, and describes its read model.</summary>
    internal static async Task<string> SalesAsync(ActorSystem system)
    {
        var sales = KvProjection.Get(system, "sales");
        await sales.WaitUntilCurrentAsync(Eventually.Limit);
        return string.Join(' ', await sales.ListAsync().Select(static sale => $"{sale.Key}={sale.Value}").ToListAsync());
    }

    [Theory]
    [InlineData(Orders.Tag)]
    [InlineData(null)]
    public async Task It_resumes_after_a_restart_and_rebuilds_after_a_reset(string? tag)
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        var calls = new ConcurrentQueue<string>();
        await using (var first = await StartAsync())
        {
            await Orders.PersistAsync(first.System, "anna", "tea", "milk");
            Assert.Equal("milk=1 tea=1", await SalesAsync(first.System));
        }

        await using var second = await StartAsync();
        await Orders.PersistAsync(second.System, "ben", "tea");
        Assert.Equal("milk=1 tea=2", await SalesAsync(second.System));
        Assert.Equal(["reset", "anna 1", "anna 2", "ben 1"], calls);

        foreach (var reset in (Func<Task>[])[() => KvProjection.Get(second.System, "sales").ResetAsync(), () => kv.DeleteAsync(OffsetKey)])
        {
            calls.Clear();
            await kv.PutAsync("akka/read-models/sales/stale", "1");
            await reset();
            Assert.Equal("milk=1 tea=2", await SalesAsync(second.System));
            Assert.Equal(["reset", "anna 1", "anna 2", "ben 1"], calls);
        }

        Task<TestHost> StartAsync() => TestHost.StartAsync(akka => akka
            .WithKvProjection(new KvProjectionOptions { Name = "sales", Tag = tag, OnReset = _ => Task.Run(() => calls.Enqueue("reset")) }, HandleAsync)
            .WithKvPersistence(server.Url));

        Task HandleAsync(EventEnvelope envelope, KvProjectionContext context)
        {
            calls.Enqueue($"{envelope.PersistenceId} {envelope.SequenceNr}");
            return CountAsync(envelope, context);
        }
    }

    [Theory]
    [InlineData("throws", "no jam today")]
    [InlineData("times out", "canceled")]
    [InlineData("writes too much", "too large")]
    public async Task A_failing_event_takes_no_effect_holds_up_later_events_and_is_reported_on_every_node(string fault, string reason)
    {
        await using var server = await KvTestServer.StartAsync();
        var repaired = new TaskCompletionSource();
        await using var first = await StartAsync();
        await using var second = await StartAsync();
        await Orders.PersistAsync(first.System, "anna", "tea", "jam", "tea");

        foreach (var node in (TestHost[])[first, second])
        {
            Assert.Matches($"^Degraded: the projection sales fails at event 2 of anna .*{reason}", await node.HealthHasAsync(Check, "fails"));
        }

        var sales = KvProjection.Get(second.System, "sales");
        Assert.Equal("1", $"{await sales.GetAsync("tea")}");
        Assert.Null(await sales.GetAsync("jam"));
        await Assert.ThrowsAsync<TimeoutException>(() => sales.WaitUntilCurrentAsync(TimeSpan.FromMilliseconds(50)));

        repaired.SetResult();
        Assert.Equal("jam=1 tea=2", await SalesAsync(second.System));
        await first.HealthHasAsync(Check, "Healthy");
        await second.HealthHasAsync(Check, "Healthy");

        Task<TestHost> StartAsync() => TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url).WithKvProjection("sales", Orders.Tag, HandleAsync));

        async Task HandleAsync(EventEnvelope envelope, KvProjectionContext context)
        {
            await CountAsync(envelope, context);
            if (envelope.Event is Ordered("jam") && !repaired.Task.IsCompleted)
            {
                context.Put("large", fault switch
                {
                    "throws" => throw new InvalidOperationException("no jam today"),
                    "times out" => throw new TaskCanceledException(),
                    _ => new byte[1_700_000],
                });
            }
        }
    }

    [Fact]
    public async Task A_former_owner_that_finishes_its_event_late_changes_nothing()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        var entered = new TaskCompletionSource<KvProjectionContext>(TaskCreationOptions.RunContinuationsAsynchronously);
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var slow = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url).WithKvProjection("sales", Orders.Tag, (_, context) =>
        {
            context.Put("tea", "late");
            entered.TrySetResult(context);
            return resumed.Task;
        }));
        await Orders.PersistAsync(slow.System, "anna", "tea");
        var late = await entered.Task.WaitAsync(Eventually.Limit);

        await kv.PutAsync("akka/projections/sales/owner", "a copy without a lease");
        await using var next = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url).WithKvProjection("sales", Orders.Tag, CountAsync));
        Assert.Equal("tea=1", await SalesAsync(next.System));
        await Eventually.HoldsAsync(() => late.CancellationToken.IsCancellationRequested);
        resumed.SetResult();
        await slow.StopAsync();

        Assert.Equal("tea=1", await SalesAsync(next.System));
        Assert.Throws<InvalidOperationException>(() => late.Put("tea", "later"));
    }

    [Fact]
    public async Task An_offset_that_cannot_be_used_is_reported_and_kept()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        await using var node = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url).WithKvProjection("sales", Orders.Tag, CountAsync));
        Assert.Equal("", await SalesAsync(node.System));
        Assert.Equal("""{"version":1,"tag":"order","offset":0}""", $"{(await kv.GetAsync(OffsetKey))?.Value}");
        (string Value, string Reason)[] offsets =
        [
            ("17", "cannot be read"),
            ("""{"version":3}""", "needs a later release"),
            ("""{"version":1,"tag":null,"offset":0}""", "belongs to all events"),
            ("""{"version":1,"tag":"order","offset":99999999999}""", "not one of this store"),
        ];
        foreach (var (value, reason) in offsets)
        {
            await kv.PutAsync(OffsetKey, value);
            await node.HealthHasAsync(Check, reason);
            Assert.Equal(value, $"{(await kv.GetAsync(OffsetKey))?.Value}");
        }
    }

    [Fact]
    public async Task A_registration_that_cannot_work_is_refused()
    {
        var withoutJournal = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            TestHost.StartAsync(static akka => akka.WithKvProjection("sales", null, CountAsync)));
        Assert.Contains("WithKvPersistence", withoutJournal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArgumentException>(() => TestHost.StartAsync(static akka => akka.WithKvProjection("sales", "", CountAsync)));
        await Assert.ThrowsAsync<ArgumentException>(() =>
            TestHost.StartAsync(static akka => akka.WithKvProjection("sales", "a", CountAsync).WithKvProjection("sales", "b", CountAsync)));
    }
}
