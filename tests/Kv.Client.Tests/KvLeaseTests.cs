using Kv.Testing;
using Xunit;

namespace Kv.Client.Tests;

[SystemTier(Suite.Core)]
public sealed class KvLeaseTests(SharedServers servers)
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [Theory, EachServer]
    public async Task A_lease_is_kept_alive_until_it_is_disposed(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(3));
        var revision = await kv.PutAsync("lease/kept", "here", lease);
        Assert.Equal(lease.Id, (await kv.GetAsync("lease/kept"))!.LeaseId);

        // An abandoned lease with twice the TTL expires, which shows that enough time has passed.
        await using (var gone = await servers.ConnectAsync(kind))
        {
            var left = await gone.GrantLeaseAsync(lease.Ttl * 2);
            await gone.PutAsync("lease/left", "behind", left);
        }

        await foreach (var change in kv.WatchAsync("lease/left", new KvWatchOptions { FromRevision = revision }))
        {
            if (change.Kind == KvEventKind.Delete)
            {
                break;
            }
        }

        Assert.True(lease.IsHeld);
        Assert.NotNull(await kv.GetAsync("lease/kept"));
        await lease.DisposeAsync();
        Assert.False(lease.IsHeld || lease.Lost.IsCancellationRequested);
        Assert.Null(await kv.GetAsync("lease/kept"));
    }

    [Theory, EachServer]
    public async Task A_revoked_lease_is_reported_lost_at_the_next_renewal(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(2));
        await kv.RevokeLeaseAsync(lease.Id);
        await LostAsync(lease);
        Assert.False(lease.IsHeld);
        var ended = await Assert.ThrowsAsync<KvLeaseNotFoundException>(() => kv.PutAsync("lease/late", "v", lease));
        Assert.Contains($"Lease {lease.Id:x16} expired or was revoked", ended.Message, StringComparison.Ordinal);
        await using var endless = await kv.GrantLeaseAsync(TimeSpan.FromDays(400));         // longer than a timer's maximum
        Assert.True(endless.IsHeld);
    }

    [Theory, EachServer]
    public async Task A_lease_is_lost_before_its_TTL_ends_without_a_server_and_survives_if_the_server_returns(ServerKind kind)
    {
        await using var server = await Server.StartAsync(kind);
        await using var kv = new KvClient(server.Url);
        await using var longer = await kv.GrantLeaseAsync(TimeSpan.FromMinutes(1));
        await using var shorter = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(2));
        await server.KillAsync();
        await LostAsync(shorter);
        await server.LaunchAsync();
        await kv.PutAsync("lease/still", "here", longer);
        Assert.True(longer.IsHeld);
    }

    private static async Task LostAsync(KvLease lease)
    {
        var lost = new TaskCompletionSource();
        await using var registered = lease.Lost.Register(lost.SetResult);
        await lost.Task.WaitAsync(_patience);
    }
}
