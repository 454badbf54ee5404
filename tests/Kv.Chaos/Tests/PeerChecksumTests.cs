using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Clients;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Chaos.Tests;

/// <summary>Tests the checksums between members: behind proxies that flip bits, and beside releases with and without them.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed partial class PeerChecksumTests
{
    private const string LogLine = "closed peer connection after a checksum mismatch", SnapshotSent = "sent database snapshot";
    private const int UsualValueBytes = 1000;

    /// <summary>A member that misses 50 writes needs a snapshot. A busy machine causes no election.</summary>
    private static readonly string[] _flags = ["--snapshot-count=10", "--experimental-snapshot-catchup-entries=10", "--election-timeout=3000"];

    private static readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly SortedDictionary<string, string> _written = new(StringComparer.Ordinal);

    [GeneratedRegex(@"^kvactors_peer_checksum_mismatches_total (\d+)$", RegexOptions.Multiline)]
    private static partial Regex Metric { get; }

    [Theory]
    [InlineData(100)]
    [InlineData(300_000)]
    public async Task A_bit_that_flips_in_replication_reaches_no_member(int valueBytes)
    {
        await using var cluster = await StartAsync();
        var leader = await cluster.LeaderAsync();
        var follower = cluster.First(member => member != leader);
        using var flip = new BitFlip(cluster.Links[leader.Name, follower.Name], "value of key;");

        await PutAsync(leader, "key", valueBytes);

        await AssertAllBytesAsync(cluster);
        await AssertReportedAsync(follower, flip, await IdOfAsync(leader));
    }

    [Fact]
    public async Task A_forwarded_write_with_a_flipped_bit_is_applied_intact_or_not_at_all()
    {
        await using var cluster = await StartAsync();
        var leader = await cluster.LeaderAsync();
        var follower = cluster.First(member => member != leader);
        using var flip = new BitFlip(cluster.Links[follower.Name, leader.Name], "value of damaged;");

        var failure = await Record.ExceptionAsync(() => PutAsync(follower, "damaged"));
        await PutAsync(follower, "next");

        Assert.True(failure is null or RpcException { StatusCode: StatusCode.Unavailable }, $"{failure}");
        using var client = ClientOf(leader);
        var stored = await client.Kv.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("damaged") }, Patiently());
        if (stored.Count > 0)
        {
            _written.TryAdd("damaged", ValueOf("damaged", UsualValueBytes));   // a write that has timed out may still be applied
        }

        await AssertAllBytesAsync(cluster);
        await AssertReportedAsync(leader, flip, await IdOfAsync(follower));
    }

    [Fact]
    public async Task A_snapshot_with_a_flipped_bit_is_sent_again()
    {
        await using var cluster = await StartAsync();
        var follower = cluster[2];
        var leader = await FallBehindAsync(cluster, follower);
        using var flip = new BitFlip(cluster.Links[leader.Name, follower.Name], $"value of {follower.Name}/5;");

        await follower.LaunchAsync();

        await leader.LogHasAsync(SnapshotSent);
        await AssertAllBytesAsync(cluster);
        await AssertReportedAsync(follower, flip, await IdOfAsync(leader));
    }

    [Fact]
    public async Task A_message_of_the_Akka_cluster_with_a_flipped_bit_closes_its_connection()
    {
        await using var cluster = new ProcessCluster(2, hasProxies: true, static member =>
        {
            member.Build = KvServer.RuntimeAssembly();         // the native program has no Akka cluster
            member.UseFlags("--akka-cluster");
        });
        using var flip = new BitFlip(cluster.Links["a", "b"], "/system/cluster/");

        await cluster.LaunchAsync();

        await AssertReportedAsync(cluster[1], flip, "Akka stream");
    }

    [Theory]
    [InlineData(ReleasedBuild.LastWithoutChecksums, true)]
    [InlineData(ReleasedBuild.LastWithoutChecksums, false)]
    [InlineData(ReleasedBuild.Latest, true)]
    [InlineData(ReleasedBuild.Latest, false)]
    public async Task Writes_and_a_snapshot_pass_between_this_build_and_a_release(string commit, bool doesReleaseLead)
    {
        var release = await ReleasedBuild.AssemblyAsync(commit);
        var leadersBuild = doesReleaseLead ? release : null;
        var othersBuild = doesReleaseLead ? null : release;

        await using var cluster = await StartAsync(member => member.Build = member.Name == "c" ? othersBuild : leadersBuild);
        var other = cluster[2];
        await PutAsync(other, "forwarded", valueBytes: 300_000);
        var leader = await FallBehindAsync(cluster, other);

        await other.LaunchAsync();
        await leader.LogHasAsync(SnapshotSent);
        await PutAsync(other, "forwarded later", valueBytes: 300_000);

        await AssertAllBytesAsync(cluster);
        Assert.All(cluster, static member => Assert.DoesNotMatch($"{LogLine}|closing a peer stream", member.Log));
    }

    private static Task<ProcessCluster> StartAsync(Action<KvServer>? configure = null) => new ProcessCluster(3, hasProxies: true, member =>
    {
        member.UseFlags(_flags);
        configure?.Invoke(member);
    }).StartAsync();

    private static string ValueOf(string key, int bytes)
    {
        var pattern = $"value of {key};";
        return string.Concat(Enumerable.Repeat(pattern, bytes / pattern.Length));
    }

    private static MemberClient ClientOf(KvServer member) => new("test", member, PatientTestKit.Patience);

    private static CallOptions Patiently() => new(deadline: DateTime.UtcNow + PatientTestKit.Patience);

    private static async Task<string> IdOfAsync(KvServer member)
    {
        using var client = ClientOf(member);
        var status = await client.Maintenance.StatusAsync(new StatusRequest(), Patiently());
        return status.Header.MemberId.ToString("x", CultureInfo.InvariantCulture);
    }

    /// <summary>Checks that the receiver of a flipped bit has logged one line, which contains a text, and has counted it.</summary>
    private static async Task AssertReportedAsync(KvServer receiver, BitFlip flip, string text)
    {
        await Eventually.HoldsAsync(() => flip.HasHappened);
        await receiver.LogHasAsync(LogLine);
        var line = Assert.Single(receiver.Log.Split('\n'), static line => line.Contains(LogLine, StringComparison.Ordinal));
        Assert.Contains(text, line, StringComparison.Ordinal);
        var metrics = await _http.GetStringAsync(new Uri($"{receiver.Url}/metrics"));
        Assert.Equal("1", Metric.Match(metrics).Groups[1].Value);
    }

    /// <summary>Stops a member, and writes until the log no longer has what it lacks.</summary>
    /// <returns>The leader of the others.</returns>
    private async Task<KvServer> FallBehindAsync(ProcessCluster cluster, KvServer member)
    {
        await member.TerminateAsync();
        var leader = await cluster.LeaderAsync(except: member);
        for (var i = 0; i < 50; i++)
        {
            await PutAsync(leader, $"{member.Name}/{i}");
        }

        return leader;
    }

    private async Task PutAsync(KvServer member, string key, int valueBytes = UsualValueBytes)
    {
        var value = ValueOf(key, valueBytes);
        using var client = ClientOf(member);
        await client.Kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) }, Patiently());
        _written.Add(key, value);
    }

    /// <summary>Checks that each member has exactly the acknowledged writes, each applied once.</summary>
    private async Task AssertAllBytesAsync(ProcessCluster cluster)
    {
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0), Serializable = true };
        foreach (var member in cluster)
        {
            using var client = ClientOf(member);
            var range = await Eventually.ReturnsAsync(
                () => client.Kv.RangeAsync(all, Patiently()).ResponseAsync, range => range.Header.Revision > _written.Count);
            Assert.Equal(_written.Keys, range.Kvs.Select(static kv => kv.Key.ToStringUtf8()));
            Assert.All(range.Kvs, kv => Assert.Equal(_written[kv.Key.ToStringUtf8()], kv.Value.ToStringUtf8()));
            Assert.Equal(_written.Count + 1, range.Header.Revision);
        }
    }

    /// <summary>Flips one bit of the first occurrence of a text on a link.</summary>
    private sealed class BitFlip : IDisposable
    {
        private readonly IDisposable _filter;
        private volatile bool _hasHappened;

        public BitFlip(LinkState link, string text)
        {
            var wanted = Encoding.UTF8.GetBytes(text);
            _filter = link.Filter(chunk =>
            {
                if (!_hasHappened && chunk.AsSpan().IndexOf(wanted) is >= 0 and var found)
                {
                    chunk[found + 1] ^= 1;
                    _hasHappened = true;
                }

                return ChunkFate.Pass;
            });
        }

        public bool HasHappened => _hasHappened;

        public void Dispose() => _filter.Dispose();
    }
}
