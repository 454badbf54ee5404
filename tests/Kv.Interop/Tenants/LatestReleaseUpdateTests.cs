using System.Collections.Concurrent;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Tenants;

/// <summary>Updates a cluster of the latest release one member at a time, while a tenant writes to all members.</summary>
[SystemTier(Suite.Releases)]
public sealed class LatestReleaseUpdateTests : IAsyncDisposable
{
    private const string AsRoot = "export ETCDCTL_USER=root:secret ETCDCTL_DIAL_TIMEOUT=1m ETCDCTL_COMMAND_TIMEOUT=1m";
    private const string AsTenant = $"{AsRoot} ETCDCTL_USER=shop:secret";

    private readonly ProcessCluster _members = new(3, configure: static member =>
    {
        var settings = Path.Combine(member.Scratch, "small.conf");
        File.WriteAllText(settings, "kv.store.key-memory-bytes = 4MiB");
        member.UseFlags($"--hocon={settings}", "--bcrypt-cost=4");
    });

    private readonly ConcurrentQueue<string> _acknowledged = new();
    private int _attempts;

    public ValueTask DisposeAsync() => _members.DisposeAsync();

    [InteropFact("etcdctl")]
    public async Task A_tenant_keeps_its_writes_its_lease_and_its_limits()
    {
        await StartAsync();

        await UpdateUnderLoadAsync(progress: () => _acknowledged.Count);

        await AssertNothingIsLostAsync();
        await _members[0].RunAsync($"{AsTenant}; etcdctl lease keep-alive --once $(etcdctl get shop/lease --print-value-only)");
        var outside = await _members[0].RunAsync($"{AsTenant}; refused etcdctl put other/key value");
        Assert.Contains("permission denied", outside, StringComparison.Ordinal);
        await _members[0].RunAsync($"{AsTenant}; printf %01200000d 0 | etcdctl put shop/large");      // the write that crosses a quota is accepted
        var aboveQuota = await _members[0].RunAsync($"{AsTenant}; refused etcdctl put shop/more value");
        Assert.Contains("space exceeded", aboveQuota, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_memory_alarm_lasts_through_the_update_and_ends_after_a_cleanup()
    {
        await StartAsync();
        var refusal = await _members[0].RunAsync($"{AsRoot}; for i in $(seq 100); do etcdctl put fill/$(printf %0100000d $i) value || break; done");
        Assert.Contains("space exceeded", refusal, StringComparison.Ordinal);
        var filled = await _members[0].RunAsync($"{AsRoot}; etcdctl get --prefix fill/ | sha256sum");

        await UpdateUnderLoadAsync(progress: () => Volatile.Read(ref _attempts));

        await AssertNothingIsLostAsync();
        foreach (var member in _members)
        {
            Assert.Equal(filled, await member.RunAsync($"{AsRoot}; etcdctl get --prefix fill/ | sha256sum"));
            Assert.Contains("NOSPACE", await member.RunAsync($"{AsRoot}; etcdctl alarm list"), StringComparison.Ordinal);
        }

        await _members[0].RunAsync($"""
            {AsRoot}
            etcdctl del --prefix fill/
            etcdctl compact --physical $(etcdctl del shop/lease -w fields | sed -n 's/^"Revision" : //p')
            etcdctl alarm disarm
            """);
        await Eventually.ReturnsAsync(() => TryPutAsync(_members[0]), static isStored => isStored);
    }

    private async Task StartAsync()
    {
        var released = await ReleasedBuild.AssemblyAsync(ReleasedBuild.Latest);
        foreach (var member in _members)
        {
            member.Build = released;
        }

        await _members.StartAsync();
        await _members[0].RunAsync($"""
            etcdctl user add root:secret
            etcdctl user add shop:secret
            kvactors tenant add shop --prefix shop/ --users shop --quota 1MiB
            etcdctl auth enable
            {AsTenant}
            lease=$(etcdctl lease grant 3600 | cut -d ' ' -f 2)
            etcdctl put shop/lease $lease --lease $lease
            """);
        _acknowledged.Enqueue("shop/lease");
    }

    /// <param name="progress">A count that must rise after each member.</param>
    private async Task UpdateUnderLoadAsync(Func<int> progress)
    {
        using var updated = new CancellationTokenSource();
        var load = Task.WhenAll(_members.Select(member => WriteAsync(member, updated.Token)));
        try
        {
            foreach (var member in _members)
            {
                await member.TerminateAsync();
                member.Build = null;
                await member.LaunchAsync();
                var enough = progress() + 30;
                await Eventually.HoldsAsync(() => progress() >= enough);
            }
        }
        finally
        {
            await updated.CancelAsync();
            await load;
        }
    }

    private async Task WriteAsync(KvServer member, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await TryPutAsync(member);
        }
    }

    private async Task<bool> TryPutAsync(KvServer member)
    {
        var key = $"shop/{Interlocked.Increment(ref _attempts)}";
        var output = await member.RunAsync($"{AsTenant}; etcdctl put {key} value || true");
        var isStored = output.Split('\n').Contains("OK");
        if (isStored)
        {
            _acknowledged.Enqueue(key);
        }

        return isStored;
    }

    private async Task AssertNothingIsLostAsync()
    {
        foreach (var member in _members)
        {
            var keys = await member.RunAsync($"{AsTenant}; etcdctl get --prefix shop/ --keys-only");
            Assert.Empty(_acknowledged.Except(keys.Split('\n')));
        }
    }
}
