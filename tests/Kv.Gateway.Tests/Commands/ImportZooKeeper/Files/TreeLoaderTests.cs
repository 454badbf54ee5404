using Kv.Gateway.Commands.ImportZooKeeper;
using Kv.Gateway.Commands.ImportZooKeeper.Files;
using Xunit;
using static Kv.Gateway.Tests.Commands.ImportZooKeeper.SampleFiles;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper.Files;

/// <summary>Tests the choice of files and their replay, mostly with files of a real ZooKeeper.</summary>
public sealed class TreeLoaderTests : IDisposable
{
    private const long Epoch = 1L << 32;

    private readonly SampleDirectory _sample = new(), _empty = new(isEmpty: true);

    public void Dispose()
    {
        _sample.Dispose();
        _empty.Dispose();
    }

    [Theory]
    [InlineData]
    [InlineData("log.1", "snapshot.0")]
    [InlineData("snapshot.1b")]
    [InlineData("snapshot.1b", "snapshot.0")]                  // ZooKeeper 3.4 begins without a snapshot
    public void The_tree_equals_the_one_that_ZooKeeper_shows(params string[] removed)
    {
        Array.ForEach(removed, name => File.Delete(_sample[name]));
        var loaded = _sample.Load();
        Assert.Equal(SampleDirectory.Expected, SampleDirectory.Lines(loaded.Tree));
        Assert.Equal((55, 2, 2, 1), (loaded.LastZxid, loaded.Sessions, loaded.Ephemerals, loaded.Quotas));
        Assert.Empty(loaded.Notes);
        Assert.All(["/old", "/new"], top =>
        {
            Assert.True(loaded.Tree.Find($"{top}/container")!.IsContainer && loaded.Tree.Find($"{top}/multi")!.IsContainer);
            Assert.Equal((1L << 40) - 1, loaded.Tree.Find($"{top}/ttl")!.TtlMilliseconds);
        });
    }

    [Theory]
    [InlineData("snapshot.1b.gz")]
    [InlineData("snapshot.1b.snappy")]
    public void A_compressed_snapshot_is_read(string name)
    {
        Array.ForEach(["snapshot.0", "snapshot.1b", "log.1"], other => File.Delete(_sample[other]));
        File.WriteAllBytes(_sample[name], SampleDirectory.Fixture($"compressed/{name}"));
        Assert.Equal(SampleDirectory.Expected, SampleDirectory.Lines(_sample.Load().Tree));
    }

    [Fact]
    public void The_logs_may_be_in_another_directory_but_are_never_left_out_silently()
    {
        Array.ForEach(["log.1", "log.1c"], name => File.Move(_sample[name], _empty[name]));
        Assert.Contains("--log-dir", Refusal(_sample), StringComparison.Ordinal);
        Assert.Equal(SampleDirectory.Expected, SampleDirectory.Lines(TreeLoader.Load(SavedFiles.Find(_sample[""], _empty.Root), false).Tree));
        Assert.Equal(0x1b, _sample.Load(isSnapshotOnly: true).LastZxid);
    }

    [Fact]
    public void A_damaged_snapshot_is_replaced_by_an_older_one_if_the_logs_reach_that_far()
    {
        _sample.Flip("snapshot.1b", 10);
        var loaded = _sample.Load();
        Assert.Equal(SampleDirectory.Expected, SampleDirectory.Lines(loaded.Tree));
        Assert.Matches(@"snapshot\.1b, offset \d+: the checksum is wrong", Assert.Single(loaded.Notes));

        File.Delete(_sample["log.1"]);
        Assert.Matches(@"log\.1c, offset 16: the transactions between zxid 0x0 and 0x1c are missing.*snapshot\.1b", Refusal(_sample));

        File.WriteAllBytes(_sample["log.1c"], Log());
        Assert.Contains("reaches zxid 0x0, but a snapshot has 0x1b", Refusal(_sample), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4096)]
    public void A_torn_last_record_is_skipped_with_a_note(int zeros)
    {
        _sample.Change("log.1c", log => [.. log.AsSpan().TrimEnd((byte)0)[..^5], .. new byte[zeros]]);
        var loaded = _sample.Load();
        Assert.Equal(54, loaded.LastZxid);
        Assert.Contains("log.1c ends with an incomplete record", Assert.Single(loaded.Notes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "offset 0: it does not begin like a transaction log")]
    [InlineData(16, "offset 16: the record's header is damaged")]
    [InlineData(24, "offset 16: the record's length is damaged")]
    [InlineData(40, "offset 16: the record's checksum is wrong")]
    public void Damage_in_a_log_is_refused_with_file_offset_and_cause(int offset, string error)
    {
        _sample.Flip("log.1c", offset);
        Assert.StartsWith($"{_sample["log.1c"]}, {error}", Refusal(_sample), StringComparison.Ordinal);
    }

    [Fact]
    public void Zeros_before_further_records_are_not_the_end_of_a_log()
    {
        _sample.Change("log.1c", static log => [.. log[..16], .. new byte[512], .. log[528..]]);
        Assert.EndsWith("offset 16: the log ends here, but more data follows", Refusal(_sample), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, Epoch + 1, Epoch + 2, (3 * Epoch) + 1)]
    [InlineData("between zxid 0x2 and 0x4 are missing", 1L, 2L, 4L)]
    [InlineData("between zxid 0x100000001 and 0x200000002 are missing", Epoch + 1, (2 * Epoch) + 2)]
    [InlineData("different histories", 1L, 2L, 2L)]
    [InlineData("no valid snapshot, and the log only begins at zxid 0x5", 5L)]
    public void Zxids_must_be_consecutive_or_begin_an_epoch(string? error, params long[] zxids)
    {
        File.WriteAllBytes(_empty["log.1"], Log(zxids.Select(static (zxid, at) => Create(zxid, $"/n{at}"))));
        if (error is null)
        {
            Assert.Equal(zxids[^1], _empty.Load().LastZxid);
        }
        else
        {
            Assert.Contains(error, Refusal(_empty), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_transaction_that_was_logged_twice_is_applied_once()
    {
        File.WriteAllBytes(_empty["log.1"], Log(Create(1, "/a"), Create(2, "/a/b"), Create(1, "/a"), Create(3, "/c")));
        Assert.NotNull(_empty.Load().Tree.Find("/a/b"));
    }

    [Fact]
    public void Without_a_snapshot_the_log_must_have_created_every_node()
    {
        File.WriteAllBytes(_empty["log.500000001"], Log(Create((5 * Epoch) + 1, "/a/b")));
        Assert.Contains("changes /a/b without having created it", Refusal(_empty), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData]                                               // 3.4 and 3.5
    [InlineData(2, 77L)]                                       // only a digest
    [InlineData(1, "/eph")]                                    // a list of the same size
    [InlineData(1, "/eph", 2, 77L)]
    public void The_end_of_a_session_is_read_in_the_form_of_each_release(params object[] body)
    {
        File.WriteAllBytes(_empty["log.1"], Log(Create(1, "/eph", isEphemeral: true), Transaction(2, -11, body)));
        var loaded = _empty.Load();
        Assert.Equal((null, 2, 0), (loaded.Tree.Find("/eph"), loaded.Tree.Root.Pzxid, loaded.Ephemerals));
    }

    [Fact]
    public void The_transactions_of_ensembles_and_of_newer_releases_are_read()
    {
        var create2 = Encode("/a", null, SavedNode.OpenAcl, false, 1);
        File.WriteAllBytes(_empty["log.1"], Log(Transaction(1, 16, "/zookeeper/config", "server.1=a", -1), Transaction(2, 14, 1, 15, create2)));
        Assert.Equal(["/", "/a", "/zookeeper"], _empty.Load().Tree.Walk().Select(static one => one.Path));

        File.WriteAllBytes(_empty["log.3"], Log(Transaction(3, 99)));
        Assert.Contains("log.3, offset 16: the transaction has the type 99", Refusal(_empty), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0xff00_0000_0000_1000, false, true)]
    [InlineData(0x8000_0000_0000_1000, false, true)]           // 3.5.3
    [InlineData(0xff00_0000_0000_1000, true, false)]           // a session of server 255
    [InlineData(0x8100_0000_0000_1000, false, false)]
    public void A_TTL_is_told_from_a_session(ulong owner, bool isListed, bool isKept)
    {
        var snapshot = Snapshot(isListed ? [(long)owner] : [], Node("/", new SavedNode()), Node("/a", new SavedNode { Session = (long)owner }));
        File.WriteAllBytes(_empty["snapshot.1"], snapshot);
        Assert.Equal(isKept ? 0x1000 : null, _empty.Load(isSnapshotOnly: true).Tree.Find("/a")?.TtlMilliseconds);
    }

    [Fact]
    public void A_snapshot_that_is_ahead_of_the_log_or_lacks_an_ACL_is_refused()
    {
        File.WriteAllBytes(_empty["snapshot.1"], Snapshot([], Node("/", new SavedNode { Mzxid = 2 }, acl: 7)));
        File.WriteAllBytes(_empty["log.1"], Log(Transaction(1, -10, 4000)));
        Assert.Contains("reaches zxid 0x1, but a snapshot has 0x2", Refusal(_empty), StringComparison.Ordinal);
        File.WriteAllBytes(_empty["log.2"], Log(Transaction(2, 5, "/", null, 1)));
        Assert.EndsWith("the ACL of / is missing", Refusal(_empty), StringComparison.Ordinal);
    }

    [Fact]
    public void A_ZooKeeper_that_still_writes_is_noticed()
    {
        var files = SavedFiles.Find(_sample.Root, null);
        File.SetLastWriteTimeUtc(_sample["log.1c"], DateTime.UnixEpoch);
        Assert.Contains("log.1c has changed", Assert.Throws<IOException>(() => TreeLoader.Load(files, false)).Message, StringComparison.Ordinal);
        if (OperatingSystem.IsLinux())
        {
            using var idle = new FileStream(_sample["log.1c"], FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            Assert.StartsWith($"process {Environment.ProcessId} has", Assert.Throws<IOException>(() => _sample.Load()).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void The_summary_counts_the_dropped_data_and_names_unknown_schemes_and_files()
    {
        File.WriteAllBytes(_sample["log.1c.fixed"], []);
        var summary = string.Join('\n', ImportSummary.Of(_sample.Load()));
        Assert.Contains("24 nodes with 36 bytes of data, including 4 containers and 2 TTL nodes", summary, StringComparison.Ordinal);
        Assert.Contains("2 sessions, 2 ephemeral nodes, 1 quota", summary, StringComparison.Ordinal);
        Assert.Contains("\"key\" is unknown (2 nodes, such as /new/text)", summary, StringComparison.Ordinal);
        Assert.Contains("log.1c.fixed was ignored", summary, StringComparison.Ordinal);
    }

    private static string Refusal(SampleDirectory directory) => Assert.Throws<InvalidDataException>(() => directory.Load()).Message;
}
