using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Extensions;

/// <summary>Tests extensions inside whole nodes.</summary>
public sealed class ExtensionsTests : IDisposable
{
    private readonly string _dir = Directory.CreateTempSubdirectory("kv-extensions-").FullName;

    public void Dispose() => Directory.Delete(_dir, recursive: true);

    private static string Hocon(params string[] classes) =>
        $"kv.extensions = [{string.Join(", ", classes.Select(static name => $"\"Kv.Actors.Tests.Extensions.{name}, Kv.Actors.Tests\""))}]";

    private static string? Get(KvNode node, string key) => Value(node.PublishedState.Current, key);

    /// <summary>The value of a metric; "0" before the extension has started.</summary>
    private static string Metric(KvNode node, string name, string extension) =>
        Kv.Actors.Metrics.MetricsText.Write(node.Metrics.Registry).Split('\n')
            .SingleOrDefault(line => line.StartsWith($"{name}{{extension=\"{extension}\"}} ", StringComparison.Ordinal))?.Split(' ')[1] ?? "0";

    [Fact]
    public async Task An_extension_follows_changes_and_writes_its_own()
    {
        await using var node = await KvNodeTests.StartAsync(_dir, Hocon("Copier"));
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => KvNodeTests.PutAsync(node, $"from/{i}", "1")));
        await KvNodeTests.PutAsync(node, "from/0", "2");
        await Eventually.HoldsAsync(() => Get(node, "to/0") == "1>2");
        Assert.Equal(50, node.Context.State.Count(KeyRange.Prefix("to/")));
    }

    [Fact]
    public async Task A_class_that_is_not_there_refuses_the_start_in_one_line()
    {
        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => KvNodeTests.StartAsync(_dir, Hocon("Missing")));
        Assert.StartsWith(
            "A setting cannot be used: kv.extensions has \"Kv.Actors.Tests.Extensions.Missing, Kv.Actors.Tests\": Kv.Actors.Tests.dll has no such class.",
            refused.Message, StringComparison.Ordinal);
        await (await KvNodeTests.StartAsync(_dir)).DisposeAsync();      // nothing is left open or half-made
    }

    [Fact]
    public async Task An_extension_whose_stream_throws_is_counted_and_restarted_and_the_node_continues()
    {
        await using var node = await KvNodeTests.StartAsync(_dir, Hocon("Thrower", "Copier"));
        await Eventually.HoldsAsync(static () => Thrower.Starts.Count == 1);
        await KvNodeTests.PutAsync(node, "bad", "1");
        await Eventually.HoldsAsync(static () => Thrower.Starts.Count == 2);
        Assert.All(Thrower.Starts, static path => Assert.EndsWith("/user/extensions/Thrower", path, StringComparison.Ordinal));
        Assert.Equal("1", Metric(node, "kvactors_extension_failures_total", "Thrower"));
        Assert.Equal("0", Metric(node, "kvactors_extension_failures_total", "Copier"));
        await KvNodeTests.PutAsync(node, "from/x", "1");
        await Eventually.HoldsAsync(() => Get(node, "to/x") is not null);
    }

    [Fact]
    public async Task The_first_stream_of_an_extension_waits_for_no_top_level_actor()
    {
        // Akka waits for a top-level stream supervisor to start. Regression: that supervisor needed the waiting thread.
        await using var node = await KvNodeTests.StartAsync(_dir, Hocon("LateStreamer") + BusyGuardian.Hocon);
        await Eventually.HoldsAsync(() => Metric(node, "kvactors_extension_running", "LateStreamer") == "1");
        using var busy = await BusyGuardian.HoldAsync(node.System);
        await KvNodeTests.PutAsync(node, "go", "1");
        await Eventually.HoldsAsync(() => Get(node, "ran") is not null || Metric(node, "kvactors_extension_failures_total", "LateStreamer") != "0");
        Assert.Equal("1", Get(node, "ran"));
    }

    [Fact]
    public async Task A_blocking_extension_delays_nothing_else_and_is_named()
    {
        Blocker.Release.Reset();
        await using var node = await KvNodeTests.StartAsync(_dir, Hocon("Blocker", "Copier"));
        try
        {
            await KvNodeTests.PutAsync(node, "from/x", "1");
            await Eventually.HoldsAsync(() => Get(node, "to/x") is not null);
            await Eventually.HoldsAsync(() =>
                double.Parse(Metric(node, "kvactors_extension_blocked_seconds", "Blocker"), System.Globalization.CultureInfo.InvariantCulture) > 0);

            // After a pause of the process, two checks can run before an idle thread has answered the first.
            await Eventually.HoldsAsync(() => Metric(node, "kvactors_extension_blocked_seconds", "Copier") == "0");
        }
        finally
        {
            Blocker.Release.Set();
        }
    }

    [Fact]
    public async Task A_node_stops_even_if_an_extension_does_not_and_restarts_on_its_data()
    {
        Blocker.Release.Reset();
        try
        {
            var node = await KvNodeTests.StartAsync(_dir, Hocon("Blocker", "Copier") + LogLines.Hocon);
            var log = new LogLines(node.System);
            await KvNodeTests.PutAsync(node, "from/x", "1");
            await node.DisposeAsync().AsTask().WaitAsync(PatientTestKit.Patience);
            await log.HasAsync("extension Blocker does not stop and is abandoned");
            await using var next = await KvNodeTests.StartAsync(_dir);
            Assert.Equal("1", Get(next, "from/x"));
        }
        finally
        {
            Blocker.Release.Set();
        }
    }

    [Fact]
    public async Task An_extension_that_writes_too_much_at_once_is_refused_and_named_and_clients_are_served()
    {
        await using var node = await KvNodeTests.StartAsync(_dir, "kv.max-extension-writes = 10, " + Hocon("Flooder") + LogLines.Hocon);
        var log = new LogLines(node.System);
        // It sees only changes after its start, so it may miss the first write.
        while (Metric(node, "kvactors_extension_writes_total", "Flooder") == "0")
        {
            await KvNodeTests.PutAsync(node, "flood", "1");
        }

        await log.HasAsync("extension Flooder has reached the limit of 10 writes in flight");
        await KvNodeTests.PutAsync(node, "other", "1");
    }

    [Fact]
    public async Task A_slow_extension_delays_nothing_learns_of_its_gaps_and_is_named()
    {
        await using var node = await KvNodeTests.StartAsync(_dir, Hocon("SlowReader") + LogLines.Hocon);
        var log = new LogLines(node.System);
        await Eventually.HoldsAsync(() => Metric(node, "kvactors_extension_running", "SlowReader") == "1");
        await node.Context.ReadAsync();
        var last = 0L;
        for (var i = 0; i < 5000; i++)
        {
            last = await KvNodeTests.PutAsync(node, $"slow/{i % 10}", "x");
        }

        // The changes stay readable until the compaction has finished, so wait for its end.
        await node.ProposeAsync<CompactionResponse>(Compact(last, physical: true));
        SlowReader.Release.SetResult();
        await log.HasAsync("/user/extensions/SlowReader reads changes too slowly: the changes from revision");
        await Eventually.HoldsAsync(() => Get(node, "gap")?.EndsWith(" 10", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task An_extension_of_another_version_is_named_with_a_remedy()
    {
        await using var node = await KvNodeTests.OpenAsync(_dir, Hocon("Outdated") + LogLines.Hocon);
        var log = new LogLines(node.System);
        Assert.Equal(KvError.None, await node.PublishAsync());     // starts the extension
        await log.HasAsync(
            "extension Outdated failed, and starts again in 2 s: Method not found: 'Kv.Actors.Extensions.KvContext.Vanished'. "
                + "Build it against this version of the service.");
        await KvNodeTests.PutAsync(node, "other", "1");
    }

    [Fact]
    public async Task An_unhandled_exception_restarts_the_extension_that_threw_it()
    {
        await using var node = await KvNodeTests.StartAsync(_dir, Hocon("Copier"));
        await Eventually.HoldsAsync(() => Metric(node, "kvactors_extension_running", "Copier") == "1");
        var ofExtension = Record.Exception(static () => Copier.Fail("x"))!;
        Assert.True(node.TakeUnhandled(ofExtension));
        await Eventually.HoldsAsync(() => Metric(node, "kvactors_extension_failures_total", "Copier") == "1");
        Assert.False(node.TakeUnhandled(new InvalidOperationException("the service's own")));
    }

    [Fact]
    public async Task A_leader_only_extension_moves_with_leadership_and_releases_its_lease()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: Hocon("Holder"), names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await Eventually.HoldsAsync(() => Get(cluster[leader], "holder") is not null);
        var (first, lease) = (Get(cluster[leader], "holder"), cluster[leader].Context.State.Get("holder")!.Value.Lease);
        Assert.All(cluster.Nodes, node => Assert.Equal(node.Key == leader ? "1" : "0", Metric(node.Value, "kvactors_extension_running", "Holder")));

        var heir = cluster.Nodes.Keys.First(name => name != leader);
        Assert.Equal(KvError.None, await cluster[leader].TransferLeaderAsync(cluster[heir].Status.Self, CancellationToken.None));
        await Eventually.HoldsAsync(() => Get(cluster[heir], "holder") is { } now && now != first);
        await Eventually.HoldsAsync(() => !cluster[heir].PublishedState.Current.Leases.InOrder().Any(held => held.Id == lease));
        await Eventually.HoldsAsync(() => Metric(cluster[leader], "kvactors_extension_running", "Holder") == "0");
    }

    [Fact]
    public async Task A_host_uses_the_node_as_an_extension_does()
    {
        await using var node = await KvNodeTests.StartAsync(_dir);
        var kv = node.Context;
        Assert.True((await kv.CommitAsync(new KvTxn().IfMissing("a").Put("a", "1"))).Succeeded);
        Assert.False((await kv.CommitAsync(new KvTxn().IfMissing("a").Put("a", "2"))).Succeeded);
        Assert.True((await kv.CommitAsync(new KvTxn().IfValue("a", "1"))).Succeeded);
        Assert.Equal("1", (await kv.ReadAsync()).Get("a")!.Value.Value.ToString());
        Assert.Equal(KvError.DuplicateKey, (await Assert.ThrowsAsync<KvException>(() => kv.CommitAsync(new KvTxn().Put("a", "1").Put("a", "2")))).Error);

        await using (var lease = await kv.HoldLeaseAsync(TimeSpan.FromSeconds(30)))
        {
            await kv.CommitAsync(new KvTxn().Put("held", "x", lease.Id));
            await node.ProposeAsync<LeaseRevokeResponse>(Revoke(lease.Id.Value));
            Assert.Null(kv.State.Get("held"));
        }
    }

    [Fact]
    public async Task A_lease_that_cannot_be_renewed_is_lost_for_its_holder()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await using var lease = await cluster[leader].Context.HoldLeaseAsync(TimeSpan.FromSeconds(3));
        cluster.Isolate(leader);
        var lost = new TaskCompletionSource();
        await using var _ = lease.Lost.Register(lost.SetResult);
        await lost.Task.WaitAsync(PatientTestKit.Patience);
        cluster.Isolate(leader, cut: false);
    }
}
