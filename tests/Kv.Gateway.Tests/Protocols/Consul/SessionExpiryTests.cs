using System.Text.Json.Nodes;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests the renewal and the expiry of sessions. Each test has its own node, on which leases age only when the test advances the clock.</summary>
public sealed class SessionExpiryTests : IAsyncLifetime
{
    /// <summary>The life of a session with a TTL of 1 s. As in Consul, it is twice the TTL.</summary>
    private static readonly TimeSpan _life = TimeSpan.FromSeconds(2);

    private readonly ManualTimestamps _clock = new();
    private readonly ConsulApiTests.Host _node;

    public SessionExpiryTests() => _node = new ConsulApiTests.Host { Clock = _clock };

    public ValueTask InitializeAsync() => _node.InitializeAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData("release")]
    [InlineData("delete")]
    public async Task A_lock_cannot_be_acquired_during_the_delay_after_its_session_has_expired(string behavior)
    {
        await ExpireLockAsync(behavior, lockDelay: "60s");
        var next = await CreateSessionAsync("{}");
        Assert.Equal("false", await PutAsync($"kv/lock?acquire={next}"));
    }

    [Theory]
    [InlineData("release")]
    [InlineData("delete")]
    public async Task A_lock_is_free_when_its_session_has_expired_and_the_delay_is_over(string behavior)
    {
        var next = await CreateSessionAsync("""{"LockDelay":"0s"}""");
        await ExpireLockAsync(behavior, lockDelay: "500ms");
        await Eventually.ReturnsAsync(() => PutAsync($"kv/lock?acquire={next}"), static answer => answer == "true");
        Assert.Equal(next, (string?)(await GetLockAsync())["Session"]);
        Assert.Equal("true", await PutAsync($"session/destroy/{next}"));
        Assert.Null((await GetLockAsync())["Session"]);
    }

    [Fact]
    public async Task A_heartbeat_writes_nothing_even_shortly_before_the_session_would_expire()
    {
        var session = await CreateSessionAsync("""{"TTL":"1s"}""");

        // A member that has just started writes entries of its own. One series of renewals without a new entry proves that they write none.
        var entries = ulong.MaxValue;
        for (var series = 0; series < 10 && entries > 0; series++)
        {
            var index = _node.Node.Status.CommitIndex;
            for (var tenths = 0; tenths < 10; tenths++)
            {
                _clock.Advance(_life * (tenths + 0.9) / 10);
                Assert.Contains(session, await PutAsync($"session/renew/{session}"));
            }

            entries = _node.Node.Status.CommitIndex - index;
        }

        Assert.Equal(0UL, entries);
    }

    [Fact]
    public async Task A_session_is_renewed_while_the_store_is_busy()
    {
        var session = await CreateSessionAsync("""{"TTL":"1s"}""");
        using var busy = new BusyStores([_node.Node]);
        await busy.BeginAsync(_node.Node);
        await BusyStores.QueueAsync(_node.Node, BusyStores.AddRole());
        for (var i = 0; i < 2; i++)
        {
            _clock.Advance(_life * 0.9);
            Assert.Contains(session, await PutAsync($"session/renew/{session}").WaitAsync(ServiceHost.Patience));
        }
    }

    [Fact]
    public async Task A_session_s_check_stays_alive_while_its_report_waits_for_the_store()
    {
        Assert.Empty(await PutAsync("agent/check/register", """{"Name":"job","TTL":"2s","Status":"passing"}"""));
        var session = await CreateSessionAsync("""{"NodeChecks":["job"]}""");
        using var busy = new BusyStores([_node.Node]);
        await busy.BeginAsync(_node.Node);
        await BusyStores.QueueAsync(_node.Node, BusyStores.AddRole());

        var lessor = _node.Node.Leases.Lessor;
        await Eventually.HoldsAsync(() => lessor.Count == _node.Node.PublishedState.Current.Kv.Stats.Leases);
        var lease = lessor.InOrderOfExpiry()[0];
        var report = PutAsync("agent/check/warn/job");
        for (var i = 0; i < 2; i++)
        {
            _clock.Advance(_life * 0.9);
            await Eventually.HoldsAsync(() => lessor.TryRemaining(lease, out var remaining, out var ttl) && remaining.TotalSeconds > ttl - 1);
        }

        busy.End();

        Assert.Empty(await report);
        Assert.Contains(session, await PutAsync($"session/renew/{session}"));
    }

    /// <summary>Lets a session acquire the lock and expire, and checks that this ends a blocking query for the key.</summary>
    private async Task ExpireLockAsync(string behavior, string lockDelay)
    {
        var holder = await CreateSessionAsync($$"""{"TTL":"1s","LockDelay":"{{lockDelay}}","Behavior":"{{behavior}}"}""");
        Assert.Equal("true", await PutAsync($"kv/lock?acquire={holder}"));
        var held = await GetLockAsync();
        Assert.Equal(holder, (string?)held["Session"]);

        var query = _node.Consul.GetAsync(new Uri($"/v1/kv/lock?index={held["ModifyIndex"]}", UriKind.Relative));
        _clock.Advance(_life);
        using var freed = await query;
        Assert.Equal(behavior == "delete" ? 404 : 200, (int)freed.StatusCode);
        Assert.DoesNotContain("Session", await freed.Content.ReadAsStringAsync());
    }

    private async Task<string> CreateSessionAsync(string session) => (string)JsonNode.Parse(await PutAsync("session/create", session))!["ID"]!;

    private async Task<JsonNode> GetLockAsync() => (await _node.Consul.GetFromJsonAsync<JsonArray>("/v1/kv/lock"))!.Single()!;

    private async Task<string> PutAsync(string path, string body = "")
    {
        using var response = await _node.Consul.PutAsync(new Uri($"/v1/{path}", UriKind.Relative), new StringContent(body));
        return await response.Content.ReadAsStringAsync();
    }
}
