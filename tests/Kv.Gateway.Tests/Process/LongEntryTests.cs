using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests three processes that apply one entry for longer than the election timeout.</summary>
[SystemTier(Suite.Timing, RunsAlone = true)]
public sealed class LongEntryTests(ITestOutputHelper output)
{
    private const int RangeKeys = 1_000_000, LeaseKeys = 100_000, KeysPerTxn = 1000;
    private const long KeptLease = 1, LargeLease = 2, Ttl = 600;

    [Fact]
    public async Task Deleting_a_million_keys_and_revoking_a_large_lease_cause_no_election_and_no_failed_renewal()
    {
        await using var cluster = await ProcessCluster.StartAsync(3, $"--max-txn-ops={KeysPerTxn}");
        using var leader = GrpcChannel.ForAddress((await cluster.LeaderAsync()).Url);
        var (kv, leases) = (new KV.KVClient(leader), new Lease.LeaseClient(leader));
        await leases.LeaseGrantAsync(new LeaseGrantRequest { ID = KeptLease, TTL = Ttl });
        await leases.LeaseGrantAsync(new LeaseGrantRequest { ID = LargeLease, TTL = Ttl });
        await FillAsync(kv, "range/", RangeKeys, lease: 0);
        await FillAsync(kv, "leased/", LeaseKeys, LargeLease);
        using var watch = new Watch.WatchClient(leader).Watch();
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Text("range/"), RangeEnd = Text("range0") } });
        await watch.ResponseStream.MoveNext();
        var term = await SettledTermAsync(cluster);

        var removal = RemoveAsync(kv, leases);
        var slowest = await Task.WhenAll(cluster.Urls.Select(url => RenewAsync(url, until: removal)));

        output.WriteLine($"the removal took {await removal}, and the slowest renewal {slowest.Max()}");
        Assert.Equal(term, await SettledTermAsync(cluster));
    }

    private static async Task FillAsync(KV.KVClient kv, string prefix, int keys, long lease)
    {
        for (var first = 0; first < keys; first += KeysPerTxn)
        {
            var puts = Enumerable.Range(first, KeysPerTxn).Select(key => new PutRequest { Key = Text($"{prefix}{key:D7}"), Lease = lease });
            await kv.TxnAsync(new TxnRequest { Success = { puts.Select(static put => new RequestOp { RequestPut = put }) } });
        }
    }

    private static async Task<TimeSpan> RemoveAsync(KV.KVClient kv, Lease.LeaseClient leases)
    {
        var time = Stopwatch.StartNew();
        var deleted = await kv.DeleteRangeAsync(new DeleteRangeRequest { Key = Text("range/"), RangeEnd = Text("range0") });
        Assert.Equal(RangeKeys, deleted.Deleted);
        await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = LargeLease });
        var left = await kv.RangeAsync(new RangeRequest { Key = Text("leased/"), RangeEnd = Text("leased0"), CountOnly = true });
        Assert.Equal(0, left.Count);
        return time.Elapsed;
    }

    /// <summary>Renews a lease through a member at intervals, and returns the longest time that a renewal took.</summary>
    private static async Task<TimeSpan> RenewAsync(string url, Task until)
    {
        using var channel = GrpcChannel.ForAddress(url);
        using var stream = new Lease.LeaseClient(channel).LeaseKeepAlive();
        using var interval = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var slowest = TimeSpan.Zero;
        while (!until.IsCompleted && await interval.WaitForNextTickAsync())
        {
            var time = Stopwatch.StartNew();
            await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = KeptLease });
            Assert.True(await stream.ResponseStream.MoveNext());
            Assert.Equal(Ttl, stream.ResponseStream.Current.TTL);
            slowest = time.Elapsed > slowest ? time.Elapsed : slowest;
        }

        return slowest;
    }

    /// <summary>Returns the highest term of the members, once each has applied all writes.</summary>
    private static async Task<ulong> SettledTermAsync(ProcessCluster cluster)
    {
        var term = 0UL;
        foreach (var url in cluster.Urls)
        {
            using var channel = GrpcChannel.ForAddress(url);
            var read = await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = Text("none") });
            term = Math.Max(term, read.Header.RaftTerm);
        }

        return term;
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);
}
