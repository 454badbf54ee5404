using Grpc.Core;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Fills a member that has 256 MiB with keys, and recovers from that.</summary>
[Heavy]
[SystemTier(Suite.Core)]
public sealed class FullStoreTests
{
    internal const string Full = "the keys do not fit into memory";

    [InteropFact("memory-limit", "etcdctl")]
    public async Task Too_many_keys_raise_an_alarm_and_the_member_restarts_deletes_and_recovers()
    {
        await using var member = new SmallMember(hocon: SmallMember.KeepsHistory);
        await member.Server.LaunchAsync();
        var keys = await FillAsync(member.Server);
        await member.Server.LogHasAsync(Full);
        await member.Server.LogHasAsync("alarm raised");

        await member.KillAndRestartAsync();
        Assert.Contains(Full, await CtlAsync(member.Server, "endpoint", "status"), StringComparison.Ordinal);
        Assert.Contains("NOSPACE", await CtlAsync(member.Server, "alarm", "list"), StringComparison.Ordinal);
        await CtlAsync(member.Server, "alarm", "disarm");
        Assert.Equal(keys, await FillAsync(member.Server));
        await DeleteBesideWatcherAsync(member.Server, keys);
        await CtlAsync(member.Server, "defrag");

        await member.KillAndRestartAsync();                    // with a tombstone for every key
        using var client = new StoreClient(member.Server);
        await client.CompactAsync();
        await Eventually.HoldsAsync(async () => await CtlAsync(member.Server, "alarm", "list") == "");
        await client.AssertServedAsync();
    }

    /// <summary>Puts keys until that is refused, and returns their number.</summary>
    internal static async Task<long> FillAsync(KvServer server)
    {
        using var client = new StoreClient(server);
        var refused = await Assert.ThrowsAsync<RpcException>(() => client.PutAsync(keys: 2_000_000, valueBytes: 200, perTxn: 100));
        Assert.Equal("etcdserver: mvcc: database space exceeded", refused.Status.Detail);
        var counted = await client.CountAsync();
        Assert.InRange(counted.Count, SmallMember.NearlyAllKeys, SmallMember.NearlyAllKeys + 100_000);
        return counted.Count;
    }

    internal static async Task<string> CtlAsync(KvServer server, params string[] arguments)
    {
        var result = await Command.RunAsync("etcdctl", [$"--endpoints={server.Endpoint}", "--command-timeout=60s", .. arguments]);
        return result.Succeeded().Trim();
    }

    private static async Task DeleteBesideWatcherAsync(KvServer server, long keys)
    {
        using var client = new StoreClient(server);
        using var watch = await client.WatchAsync(prevKv: true);

        Assert.Equal($"{keys}", await CtlAsync(server, "del", "--prefix", StoreClient.Prefix));

        Assert.True(await watch.ResponseStream.MoveNext());
        Assert.Equal(keys, StoreClient.CountIntact(watch.ResponseStream.Current.Events.Select(static deleted => deleted.PrevKv)));
    }
}
