using System.Collections.Concurrent;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests that members notice when their backups have different keys or locations.</summary>
public class DisagreementTests
{
    private static readonly string[] _names = ["a", "b"];
    private static readonly MemberSet _members = MemberSet.Empty.With(new ClusterMember(new NodeId(2), "b", ["http://b:2380"], [], false));
    private static readonly BackupReport _own = new(1, "/backup", Key: 7);

    [Theory]
    [InlineData("/backup", 7u, null)]
    [InlineData("/backup", null, null)]
    [InlineData("/backup", 8u, "member b encrypts with the key 00000008, and this member encrypts with the key 00000007")]
    [InlineData("/backup", 0u, "member b does not encrypt, and this member encrypts with the key 00000007")]
    [InlineData("/other", 7u, "member b backs up to /other, and this member backs up to /backup")]
    [InlineData("", null, "member b has no --backup-to, and this member backs up to /backup")]
    public void A_difference_is_named_until_its_report_is_outdated(string location, uint? key, string? expected)
    {
        var peers = new PeerBackups();
        var received = MonotonicTime.Now(TimeProvider.System);
        peers.Add(new BackupReport(2, location, key), received);

        Assert.Equal(expected, peers.FindDisagreements(_own, _members, received).SingleOrDefault());
        Assert.Empty(peers.FindDisagreements(_own, MemberSet.Empty, received));
        Assert.Empty(peers.FindDisagreements(_own, _members, received.Plus(PeerBackups.Lifetime)));
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("/other", 1)]
    public void A_replica_need_not_back_up(string location, int disagreements)
    {
        var peers = new PeerBackups();
        peers.Add(new BackupReport(2, location), default);
        var replica = _members.Find(new NodeId(2))! with { IsLearner = true, IsReplica = true };

        Assert.Equal(disagreements, peers.FindDisagreements(_own, _members.With(replica), default).Count);
    }

    [Fact]
    public async Task A_member_without_a_backup_and_one_with_a_backup_both_report_it()
    {
        await using var cluster = new TestCluster();

        await Task.WhenAll(cluster.StartAsync("a", _names, more: Hocon), cluster.StartAsync("b", _names));

        await Eventually.HoldsAsync(() => cluster.Nodes.Values.All(static node => node.Metrics.ContinuousBackup.DisagreeingMembers.Value == 1));
    }

    [Fact]
    public async Task An_uploader_that_restarts_without_its_key_uploads_nothing_while_the_others_encrypt()
    {
        string[] names = ["a", "b", "c"];
        await using var cluster = new TestCluster(hocon: Hocon);
        var key = await WriteKeyAsync(cluster, 'a');
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names, more: key)));
        await cluster.UploadedAsync();
        var tail = LogObject.TryParse(cluster.Objects("/log/")[^1].Split('/', 2)[1], 0)!;
        var uploader = names.Single(name => cluster[name].Status.Self == tail.Member);
        await cluster.StopAsync(uploader);

        await cluster.StartAsync(uploader, names);
        var revision = await cluster.PutAsync(uploader, "k", "secret value");

        var other = cluster[names.First(name => name != uploader)];
        await Eventually.HoldsAsync(() => other.ContinuousBackup.Status!.Newest?.Revision >= revision);
        Assert.DoesNotContain(cluster.Bucket.Values, static content => content.AsSpan().IndexOf("secret value"u8) >= 0);
        await Eventually.HoldsAsync(() => cluster[uploader].ContinuousBackup.Status!.Error?.Contains("--backup-key-file", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task A_replica_with_a_key_does_not_stop_a_backup_without_one()
    {
        await using var cluster = new TestCluster(hocon: Hocon);
        var key = await WriteKeyAsync(cluster, 'a');
        cluster.Stores["r"] = new MemoryObjectStore(new ConcurrentDictionary<string, byte[]>());
        var voter = await cluster.StartAsync("a", ["a"]);
        await voter.Membership.AddAsync([cluster.Url("r")], isLearner: true);
        await cluster.StartAsync("r", ["a", "r"], "existing", more: $"{key}\nkv.cluster.replica = on");
        await Eventually.HoldsAsync(() => voter.ContinuousBackup.Status!.Disagreements.Any(static text => text.Contains("encrypts", StringComparison.Ordinal)));

        var revision = await cluster.PutAsync("a", "k", "v");

        await Eventually.HoldsAsync(() => voter.ContinuousBackup.Status!.Newest?.Revision >= revision);
    }

    [Fact]
    public async Task A_member_does_not_report_a_point_as_verified_that_its_own_key_cannot_read()
    {
        await using var cluster = new TestCluster(hocon: $"{Hocon}kv.backup.continuous.verify-interval = 2s");
        string[] keys = [await WriteKeyAsync(cluster, 'a'), await WriteKeyAsync(cluster, 'b')];
        cluster.StoreOf("b").Before = static (verb, _, _) => verb == "put" ? Task.FromException(new IOException("may not write")) : Task.CompletedTask;

        await Task.WhenAll(_names.Zip(keys, (name, key) => cluster.StartAsync(name, _names, more: key)));

        await Eventually.HoldsAsync(() => cluster["a"].ContinuousBackup.Status!.Verified is not null && cluster["b"].ContinuousBackup.Status!.Check > 2);
        Assert.Null(cluster["b"].ContinuousBackup.Status!.Verified);
    }

    [Fact]
    public async Task Members_notice_that_a_location_with_the_same_name_is_not_shared()
    {
        await using var cluster = new TestCluster(hocon: $"{Hocon}kv.backup.continuous.verify-interval = 2s");
        cluster.Stores["b"] = new MemoryObjectStore(new ConcurrentDictionary<string, byte[]>());

        await Task.WhenAll(_names.Select(name => cluster.StartAsync(name, _names)));

        await Eventually.HoldsAsync(() => cluster.Nodes.Values.Any(static node =>
            node.ContinuousBackup.Status!.Disagreements is [var sentence] && sentence.Contains("is not shared", StringComparison.Ordinal)));
    }

    /// <returns>The setting for the key file.</returns>
    private static async Task<string> WriteKeyAsync(TestCluster cluster, char digit)
    {
        var path = cluster.PathOf($"{digit}.key");
        await File.WriteAllTextAsync(path, new string(digit, 64));
        return $"kv.backup.continuous.key-file = {HoconText.Quote(path)}";
    }
}
