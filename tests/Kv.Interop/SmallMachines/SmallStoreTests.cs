using Etcdserverpb;
using Grpc.Core;
using Kv.Interop.Tenants;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Mvccpb;
using Xunit;
using static Kv.Interop.SmallMachines.FullStoreTests;

namespace Kv.Interop.SmallMachines;

/// <summary>Fills members that have 256 MiB.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class SmallStoreTests
{
    private const int Children = 19_000;

    [InteropFact("memory-limit", "etcdctl")]
    public async Task A_store_of_150_MB_takes_updates_and_compactions_and_restarts()
    {
        const int Keys = 50_000, ValueBytes = 3000;
        await using var member = new SmallMember(hasBackup: true);
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);
        using var watch = await client.WatchAsync();
        var rounds = TestLength.Of(brief: 4, full: 40);
        for (var round = 0; round < rounds; round++)
        {
            var writing = client.PutAsync(Keys, ValueBytes);
            for (var events = 0; events < Keys; events += watch.ResponseStream.Current.Events.Count)
            {
                Assert.True(await watch.ResponseStream.MoveNext().WaitAsync(Eventually.Limit));
                AssertWritten(watch.ResponseStream.Current.Events.Select(static change => change.Kv));
            }

            await writing;
            await client.CompactAsync();
        }

        var all = new RangeRequest { Key = StoreClient.First, RangeEnd = StoreClient.End };
        var inOnePiece = new TxnRequest { Success = { new RequestOp { RequestRange = all } } };
        var read = await client.Keys.TxnAsync(inOnePiece);
        Assert.Equal(Keys, read.Responses[0].ResponseRange.Kvs.Count(static kv => kv.Value.Length == ValueBytes));
        AssertWritten(read.Responses[0].ResponseRange.Kvs);
        await CtlAsync(member.Server, "snapshot", "save", Path.Combine(member.Server.Scratch, "saved.db"));
        await member.KillAndRestartAsync();

        using var later = new StoreClient(member.Server);
        var listed = await later.Keys.RangeAsync(all);
        Assert.Equal(Keys, listed.Kvs.Count(kv => kv.Version == rounds && kv.Value.Length == ValueBytes));
        AssertWritten(listed.Kvs);
    }

    [InteropFact("memory-limit", "etcdctl")]
    public async Task A_full_history_is_saved_loaded_read_and_compacted()
    {
        await using var member = new SmallMember(hocon: SmallMember.KeepsHistory);
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);
        await RewriteAsync(rounds: 750);
        var earlier = (await client.CountAsync()).Header.Revision;
        var refused = await Assert.ThrowsAsync<RpcException>(() => RewriteAsync(rounds: 1000));
        Assert.Equal("etcdserver: mvcc: database space exceeded", refused.Status.Detail);
        await CtlAsync(member.Server, "snapshot", "save", Path.Combine(member.Server.Scratch, "saved.db"));
        await member.KillAndRestartAsync();

        using var later = new StoreClient(member.Server);
        var old = await later.Keys.RangeAsync(new RangeRequest { Key = StoreClient.First, RangeEnd = StoreClient.End, Revision = earlier });
        Assert.Equal(2000, old.Kvs.Count(static kv => kv is { Version: 750, Value.Length: 20 }));
        AssertWritten(old.Kvs);
        await later.CompactAsync();
        await CtlAsync(member.Server, "defrag");
        await Eventually.HoldsAsync(async () => await CtlAsync(member.Server, "alarm", "list") == "");
        await later.AssertServedAsync();

        async Task RewriteAsync(int rounds)
        {
            for (var round = 0; round < rounds; round++)
            {
                await client.PutAsync(keys: 2000, valueBytes: 20, perTxn: 125);
            }
        }
    }

    [InteropFact("memory-limit", "etcdctl")]
    public async Task A_small_majority_sets_the_limit_and_loads_a_snapshot_beside_its_full_store()
    {
        using var otherLimit = new MemoryLimit(SmallMember.Mebibytes);
        using var limit = new MemoryLimit(SmallMember.Mebibytes);
        await using var cluster = await new ProcessCluster(3, configure: KeepNoLog).StartAsync();
        var leader = await cluster.LeaderAsync();
        var small = cluster.First(member => member != leader);
        foreach (var follower in cluster.Where(member => member != leader))
        {
            await follower.KillAsync();
            follower.Launcher = follower == small ? limit.Launcher : otherLimit.Launcher;
            await follower.LaunchAsync();
        }

        var keys = await FillAsync(leader);
        await small.LogHasAsync(Full);

        await small.KillAsync();
        await CtlAsync(leader, "alarm", "disarm");
        Assert.Equal(keys, await FillAsync(leader));
        Assert.Contains("this is the limit of member ", await CtlAsync(leader, "endpoint", "status"), StringComparison.Ordinal);
        using var client = new StoreClient(leader);
        for (var number = 0; number < 100; number++)
        {
            var deleted = await client.Keys.DeleteRangeAsync(new DeleteRangeRequest { Key = StoreClient.Key(number) });
            keys -= deleted.Deleted;
        }

        await small.LaunchAsync();
        await small.LogHasAsync("applied snapshot");
        using var reader = new StoreClient(small);
        Assert.Equal(keys, await reader.CountIntactAsync());
        SmallMember.AssertSurvived(small);
    }

    [InteropFact("memory-limit", "etcdctl")]
    public async Task A_member_that_catches_up_with_many_updates_and_compactions_raises_no_alarm()
    {
        const int Keys = 50_000, Rounds = 60;                  // together more than the versions that fit
        using var limit = new MemoryLimit(SmallMember.Mebibytes);
        await using var cluster = await new ProcessCluster(3, configure: KeepLongLog).StartAsync();
        var leader = await cluster.LeaderAsync();
        var small = cluster.First(member => member != leader);
        await small.KillAsync();
        using var client = new StoreClient(leader);
        for (var round = 0; round < Rounds; round++)
        {
            await client.PutAsync(Keys, valueBytes: 1, perTxn: 125);
            await client.CompactAsync();
        }

        small.UseFlags("--snapshot-catchup-entries=30000");
        small.Launcher = limit.Launcher;
        await small.LaunchAsync();
        using var reader = new StoreClient(small);
        await reader.AssertServedAsync();
        Assert.Equal(Keys, await reader.CountIntactAsync());
        Assert.DoesNotContain("applied snapshot", small.Log, StringComparison.Ordinal);
        Assert.DoesNotContain(Full, small.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("too little memory", small.Log, StringComparison.Ordinal);
        Assert.Equal("", await CtlAsync(leader, "alarm", "list"));
        SmallMember.AssertSurvived(small);
    }

    [InteropFact("memory-limit", "etcdctl")]
    public async Task Stalled_snapshots_of_compacted_states_are_ended_before_the_memory_runs_out()
    {
        await using var member = new SmallMember(hocon: SmallMember.KeepsHistory);
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);
        await FillAsync(member.Server);
        using var first = client.Maintenance.Snapshot(new SnapshotRequest());
        Assert.True(await first.ResponseStream.MoveNext());
        await RefillAsync(member.Server);
        using var second = client.Maintenance.Snapshot(new SnapshotRequest());
        Assert.True(await second.ResponseStream.MoveNext());
        await RefillAsync(member.Server);

        var ended = await Assert.ThrowsAsync<RpcException>(() => first.ResponseStream.ReadAllAsync().CountAsync().AsTask());

        // The estimate of the retained states ends the stream, unless the measured memory has run out first, which closes the slow reader's connection.
        var isEvicted = ended.Status.Detail.Contains("needs the memory of this snapshot", StringComparison.Ordinal);
        var isDisconnected = member.Server.Log.Contains("disconnecting a client", StringComparison.Ordinal);
        Assert.True(isEvicted || isDisconnected, $"{ended.Status}\n{member.Server.LogTail(20)}");
        await CtlAsync(member.Server, "snapshot", "save", Path.Combine(member.Server.Scratch, "saved.db"));
        Assert.InRange(await client.CountIntactAsync(), SmallMember.NearlyAllKeys, long.MaxValue);
    }

    [InteropFact("memory-limit")]
    public async Task Many_ZooKeeper_clients_list_a_large_directory_at_once()
    {
        await using var member = new SmallMember();
        member.Server.Launcher = [.. member.Server.Launcher, "env", "DOTNET_PROCESSOR_COUNT=16"];      // a small container on a large machine
        await member.Server.LaunchAsync();
        using var session = await TreeSession.OpenAsync(member.ZooKeeperPort);
        Assert.Equal([0], await session.CallAsync(TreeSession.Create("/large")));
        foreach (var numbers in Enumerable.Range(0, Children).Chunk(200))
        {
            var errors = await session.CallAsync([.. numbers.Select(static number => TreeSession.Create($"/large/{number:D1000}"))]);
            Assert.All(errors, static error => Assert.Equal(0, error));
        }

        var readers = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => TreeSession.OpenAsync(member.ZooKeeperPort)));
        var listed = await Task.WhenAll(readers.Select(static reader => TryListAsync(reader, "/large")));
        Assert.Contains(true, listed);
        await Eventually.HoldsAsync(async () => await TryListAsync(await TreeSession.OpenAsync(member.ZooKeeperPort), "/large"));
        SmallMember.AssertSurvived(member.Server);
    }

    /// <summary>Checks the values of a client that writes every key in each round, so that a version must hold that round's value.</summary>
    private static void AssertWritten(IEnumerable<KeyValue> entries)
    {
        foreach (var entry in entries)
        {
            TestValues.Check(entry.Key.Span, entry.Value.Span);
            Assert.Equal(entry.Version, TestValues.WriteOf(entry.Value.Span));
        }
    }

    /// <summary>The log after an earlier snapshot is dropped too. Otherwise a member that has the entries up to that snapshot would load none.</summary>
    private static void KeepNoLog(KvServer member)
    {
        var settings = Path.Combine(member.Scratch, "no-log.conf");
        File.WriteAllText(settings, "kv.raft.snapshot-log-retention-bytes = 1KiB");
        member.UseFlags("--snapshot-catchup-entries=1", $"--hocon={settings}");
    }

    private static void KeepLongLog(KvServer member)
    {
        var settings = Path.Combine(member.Scratch, "long-log.conf");
        File.WriteAllText(settings, "kv.raft.catch-up-bytes = 256MiB");
        member.UseFlags("--snapshot-catchup-entries=30000", $"--hocon={settings}");
    }

    /// <summary>Lists a node's children and disconnects. Returns false if the member disconnects first, as it may while memory is short.</summary>
    private static async Task<bool> TryListAsync(TreeSession session, string path)
    {
        try
        {
            var reply = await session.ReadAsync(new Request(Opcode.GetChildren, path, false));
            var names = reply.ReadList(reply.ReadString).Order(StringComparer.Ordinal);
            Assert.Equal(Enumerable.Range(0, Children).Select(static number => $"{number:D1000}"), names, StringComparer.Ordinal);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
        finally
        {
            session.Dispose();
        }
    }

    /// <summary>Empties a full store as the manual says, and fills it again.</summary>
    private static async Task RefillAsync(KvServer server)
    {
        using var client = new StoreClient(server);
        await CtlAsync(server, "del", "--prefix", StoreClient.Prefix);
        await client.CompactAsync();
        await CtlAsync(server, "alarm", "disarm");
        await client.Keys.PutAsync(StoreClient.PutOf(StoreClient.Key(0), valueBytes: 1));
        await client.CompactAsync();
        await FillAsync(server);
    }
}
