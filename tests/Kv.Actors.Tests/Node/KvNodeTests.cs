using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Bootstrap;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests a whole node on a real directory, restarts included.</summary>
public sealed class KvNodeTests : IDisposable
{
    private readonly string _dir = Directory.CreateTempSubdirectory("kv-node-").FullName;

    public void Dispose() => Directory.Delete(_dir, recursive: true);

    private string SnapDir => Path.Combine(_dir, "member", "snap");

    private string WalDir => Path.Combine(_dir, "member", "wal");

    internal static Task<KvNode> OpenAsync(string dataDir, string more = "", IDisk? disk = null) => KvNode.StartAsync(
        [
            more, $"kv.data-dir = {HoconText.Quote(dataDir)}, kv.peer.listen-urls = [], akka.loglevel = OFF, kv.persistence.journal.segment-bytes = 64 KiB, "
                + "kv.persistence.journal.first-segment-bytes = 64 KiB",
        ],
        new NodeMetrics(new MetricsRegistry()), HostServices.Real with { Disk = disk ?? HostServices.Real.Disk });

    internal static async Task<KvNode> StartAsync(string dataDir, string more = "", IDisk? disk = null)
    {
        var node = await OpenAsync(dataDir, more, disk);
        try
        {
            Assert.Equal(KvError.None, await node.PublishAsync());
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    internal static async Task<long> PutAsync(KvNode node, string key, string value)
    {
        var put = await node.ProposeAsync<PutResponse>(Put(key, value));
        Assert.Equal(KvError.None, put.Error);
        return put.Value!.Header.Revision;
    }

    private static async Task<string?> GetAsync(KvNode node, string key)
    {
        var root = await node.Reads.LinearizableAsync(CancellationToken.None);
        Assert.Equal(KvError.None, root.Error);
        return Value(root.Value!, key);
    }

    [Fact]
    public async Task Written_keys_survive_a_restart_and_revisions_continue()
    {
        ulong index;
        await using (var node = await StartAsync(_dir))
        {
            Assert.Equal(2, await PutAsync(node, "a", "1"));
            Assert.Equal(3, await PutAsync(node, "b", "2"));
            Assert.Equal("1", await GetAsync(node, "a"));
            index = node.Status.AppliedIndex;
        }

        await using (var node = await StartAsync(_dir))
        {
            Assert.Equal(("1", "2"), (await GetAsync(node, "a"), await GetAsync(node, "b")));
            Assert.True(node.Status.AppliedIndex > index);
            Assert.Equal(4, await PutAsync(node, "a", "3"));
            Assert.Equal("default", Assert.Single(node.PublishedState.Current.Members.All).Name);
        }
    }

    [Fact]
    public async Task A_checkpoint_releases_the_log_up_to_the_previous_checkpoint()
    {
        await using (var node = await StartAsync(_dir))
        {
            for (var round = 0; round < 4; round++)
            {
                for (var i = 0; i < 40; i++)
                {
                    await PutAsync(node, $"k{i}", new string('x', 4000) + round);
                }

                await node.CheckpointAsync(CancellationToken.None);
            }
        }

        Assert.Equal(2, Directory.GetFiles(SnapDir, "*.manifest").Length);
        Assert.DoesNotContain(Directory.GetFiles(WalDir), static file => Path.GetFileName(file).StartsWith("0000000000000001", StringComparison.Ordinal));
        await using (var node = await StartAsync(_dir))
        {
            Assert.EndsWith("3", await GetAsync(node, "k39"), StringComparison.Ordinal);
            Assert.Equal(161, node.PublishedState.Current.Kv.CurrentRevision);
        }
    }

    /// <summary>Regression: replayed entries were recognized by a commit index, which went back when only some of them had been handed over.</summary>
    [Fact]
    public async Task A_token_from_before_a_restart_stays_invalid_however_long_the_log_is()
    {
        string token;
        await using (var node = await StartAsync(_dir))
        {
            for (var i = 0; i < 4; i++)
            {
                await PutAsync(node, $"k{i}", new string('x', 1_000_000));
            }

            Assert.True((await node.ProposeAsync<AuthUserAddResponse>(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "root" } })).Ok);
            Assert.True(
                (await node.ProposeAsync<AuthUserGrantRoleResponse>(
                    new InternalRaftRequest { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = "root", Role = "root" } })).Ok);
            Assert.True((await node.ProposeAsync<AuthEnableResponse>(new InternalRaftRequest { AuthEnable = new AuthEnableRequest() })).Ok);
            token = $"secret.{(await LoginAsync(node, "secret")).Token}";
            await LoginAsync(node, "another");
            Assert.Equal("root", UserOf(node));
        }

        await using (var node = await StartAsync(_dir))
        {
            Assert.Null(UserOf(node));
        }

        string? UserOf(KvNode node) => node.Tokens.FindUser(token, node.PublishedState.Current.Auth, MonotonicTime.Now(TimeProvider.System));

        static async Task<AuthenticateResponse> LoginAsync(KvNode node, string secret) => (await node.ProposeAsync<AuthenticateResponse>(
            new InternalRaftRequest { Authenticate = new InternalAuthenticateRequest { Name = "root", SecretHash = SimpleTokens.Hide(secret) } })).Value!;
    }

    /// <summary>
    /// The receiving member applies the request that it decoded. The other members, and that member after a restart, decode it from the log, where it
    /// is nested one level deeper. Protobuf allows a hundred levels by default. Regression: one transaction crashed all other members, also at every
    /// restart.
    /// </summary>
    [Theory]
    [InlineData(49)]
    [InlineData(127)]
    public async Task A_transaction_of_many_levels_is_read_again_from_the_log(int levels)
    {
        var txn = Txn("deep", "1").Txn;
        for (var i = 0; i < levels; i++)
        {
            txn = new TxnRequest { Success = { new RequestOp { RequestTxn = txn } } };
        }

        await using (var node = await StartAsync(_dir))
        {
            Assert.Equal(KvError.None, (await node.ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = txn })).Error);
        }

        await using (var node = await StartAsync(_dir).WaitAsync(TestCluster.Patience))
        {
            Assert.Equal("1", await GetAsync(node, "deep"));
        }
    }

    /// <param name="seed">Says which byte is damaged.</param>
    /// <param name="times">
    /// Checkpoints without a write between them. Regression (simulation, seed 1289): two checkpoints with the same sequence number counted as two
    /// fallbacks, and the events between the older and the newer file were removed.
    /// </param>
    /// <param name="files">The damaged file is the last of these.</param>
    [Theory]
    [InlineData(1, 1, "*.manifest")]
    [InlineData(2, 1, "*.db")]
    [InlineData(3, 2, "*.manifest")]
    [InlineData(4, 1, "*.kvseg")]
    public async Task A_damaged_newest_checkpoint_falls_back_to_the_older_one_and_loses_nothing(int seed, int times, string files)
    {
        var random = new Random(seed);
        await using (var node = await StartAsync(_dir))
        {
            for (var round = 0; round < 3; round++)
            {
                for (var i = 0; i < 30; i++)
                {
                    await PutAsync(node, $"k{i}", $"{round}");
                }

                for (var again = 0; again < times; again++)
                {
                    await node.CheckpointAsync(CancellationToken.None);
                }
            }

            await PutAsync(node, "last", "after");
        }

        if (files == "*.db")
        {
            Format1Directory.Convert(_dir);
        }

        var newest = Directory.GetFiles(SnapDir, files).Order(StringComparer.Ordinal).Last();
        var bytes = await File.ReadAllBytesAsync(newest);
        bytes[random.Next(bytes.Length)] ^= 0x40;
        await File.WriteAllBytesAsync(newest, bytes);
        await using (var node = await StartAsync(_dir))
        {
            Assert.True(await GetAsync(node, "last") == "after", $"seed {seed}");
            Assert.True(await GetAsync(node, "k29") == "2", $"seed {seed}");
            Assert.Equal(92, node.PublishedState.Current.Kv.CurrentRevision);
            await node.CheckpointAsync(CancellationToken.None);
        }

        await using (var node = await StartAsync(_dir))
        {
            Assert.Equal("after", await GetAsync(node, "last"));
        }
    }

    /// <summary>Otherwise the node would restart with old terms and votes.</summary>
    [Theory]
    [InlineData("*.manifest")]
    [InlineData("*.db")]
    public async Task A_node_whose_checkpoints_are_all_damaged_does_not_start(string files)
    {
        await using (var node = await StartAsync(_dir))
        {
            for (var round = 0; round < 3; round++)
            {
                await PutAsync(node, "k", $"{round}");
                await node.CheckpointAsync(CancellationToken.None);
            }

            await PutAsync(node, "last", "after");
        }

        if (files == "*.db")
        {
            Format1Directory.Convert(_dir);
        }

        var checkpoints = Directory.GetFiles(SnapDir, files);
        foreach (var checkpoint in checkpoints)
        {
            await DamageAsync(checkpoint);
        }

        if (files == "*.manifest")
        {
            var damaged = await Assert.ThrowsAsync<DamagedFileException>(() => OpenAsync(_dir));
            Assert.Equal(checkpoints.Max(StringComparer.Ordinal), Path.GetFullPath(damaged.File));
            Assert.All(checkpoints, static checkpoint => Assert.True(File.Exists(checkpoint)));
            return;
        }

        await using var again = await OpenAsync(_dir);
        Assert.Contains("no checkpoint that can be read holds them", (await again.Ended.WaitAsync(PatientTestKit.Patience)).Reason, StringComparison.Ordinal);
        Assert.Equal(0, again.PublishedState.Current.Kv.Stats.Keys);
    }

    /// <summary>An older release is started on data that all members, running a later release, have begun to write in the newer format.</summary>
    [Fact]
    public async Task A_release_that_does_not_know_the_data_version_stops_and_names_the_release_to_start()
    {
        var reason = $"the cluster's data has version {DataVersion.Latest + 1}, but this program supports only versions up to {DataVersion.Latest}: "
            + "start the release that this member ran before, or a later one";
        await using (var node = await StartAsync(_dir))
        {
            var later = new MemberAttributes { MemberId = node.Status.Self.Value, Name = node.Settings.Name, DataVersion = DataVersion.Latest + 1 };
            var published = node.ProposeAsync<EmptyResponse>(new InternalRaftRequest { MemberAttributes = later });
            Assert.Equal(reason, (await node.Ended.WaitAsync(TimeSpan.FromMinutes(1))).Reason);
            Assert.Equal(KvError.Stopped, (await published.WaitAsync(TimeSpan.FromMinutes(1))).Error);
        }

        await using var again = await OpenAsync(_dir);
        Assert.Equal(reason, (await again.Ended.WaitAsync(TimeSpan.FromMinutes(1))).Reason);
    }

    /// <summary>Simulation, seeds 40, 342 and 343 after 0148173: one of a member's two checkpoints was corrupted, and the other much later.</summary>
    [Fact]
    public async Task A_start_from_the_older_checkpoint_saves_a_new_one_so_that_there_are_two_again()
    {
        await using (var node = await StartAsync(_dir))
        {
            for (var i = 0; i < 2; i++)
            {
                await PutAsync(node, "k", $"{i}");
                await node.CheckpointAsync(CancellationToken.None);
            }
        }

        await DamageAsync(Directory.GetFiles(SnapDir, "*.manifest").Max(StringComparer.Ordinal)!);
        await using (var node = await StartAsync(_dir))
        {
            Assert.Single(Directory.GetFiles(SnapDir, "*.broken"));
            await Eventually.HoldsAsync(() => Directory.GetFiles(SnapDir, "*.manifest").Length == 2);
        }

        await DamageAsync(Directory.GetFiles(SnapDir, "*.manifest").Max(StringComparer.Ordinal)!);
        await using var again = await StartAsync(_dir);
        Assert.Equal("1", Value(again.PublishedState.Current, "k"));
    }

    private static async Task DamageAsync(string file)
    {
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[bytes.Length / 2] ^= 0x40;
        await File.WriteAllBytesAsync(file, bytes);
    }

    [Fact]
    public async Task Snapshot_count_bounds_the_entries_between_checkpoints_once_it_is_set()
    {
        await using var node = await StartAsync(_dir, "kv.raft.snapshot-count = 10");
        for (var i = 0; i < 25; i++)
        {
            await PutAsync(node, "k", $"{i}");
        }

        await node.CheckpointAsync(CancellationToken.None);     // behind those that were due
        Assert.Equal(2, Directory.GetFiles(SnapDir, "*.manifest").Length);
    }

    [Fact]
    public async Task A_stopping_node_answers_waiting_callers_and_refuses_new_ones()
    {
        var node = await StartAsync(_dir);
        var puts = Enumerable.Range(0, 200).Select(i => node.ProposeAsync<PutResponse>(Put($"k{i}", "v"))).ToList();
        await node.DisposeAsync();
        Assert.All(await Task.WhenAll(puts), static put => Assert.Contains(put.Error, (KvError[])[KvError.None, KvError.Stopped]));
        Assert.Equal(KvError.Stopped, (await node.ProposeAsync<PutResponse>(Put("late", "v"))).Error);
    }

    [Fact]
    public async Task A_node_stopped_by_a_failed_component_answers_every_request_at_once()
    {
        await using var node = await StartAsync(_dir);
        await PutAsync(node, "a", "1");
        node.System.ActorSelection("/user/node/raft").Tell(Akka.Actor.PoisonPill.Instance);
        Assert.Contains("raft", (await node.Ended.WaitAsync(PatientTestKit.Patience)).Reason, StringComparison.Ordinal);
        var keep = await node.Leases.KeepAliveAsync(new LeaseId(404)).AsTask().WaitAsync(PatientTestKit.Patience);
        Assert.Contains(keep.Error, (KvError[])[KvError.Stopped, KvError.None]);       // the lessor may have answered before it stopped
        Assert.Equal(KvError.Stopped, (await node.ProposeAsync<PutResponse>(Put("late", "v")).WaitAsync(PatientTestKit.Patience)).Error);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => node.CheckpointAsync(CancellationToken.None).WaitAsync(PatientTestKit.Patience));
    }

    [Fact]
    public async Task A_snapshot_has_no_file_and_that_of_an_earlier_release_is_deleted_at_the_start()
    {
        Directory.CreateDirectory(SnapDir);
        await using (var node = await StartAsync(_dir))
        {
            await PutAsync(node, "a", "1");
            await using var snapshot = await node.OpenSnapshotAsync(CancellationToken.None);
            Assert.Equal(0, snapshot.Length % 4096);
            Assert.Empty(Directory.GetFiles(SnapDir, "stream-*"));
        }

        await File.WriteAllTextAsync(Path.Combine(SnapDir, "stream-0000000000000001.db.tmp"), "left by a crash");
        await using (var node = await StartAsync(_dir))
        {
            Assert.Empty(Directory.GetFiles(SnapDir, "stream-*"));
        }
    }

    [Fact]
    public async Task A_member_with_data_starts_regardless_of_the_initial_cluster_flags()
    {
        await (await StartAsync(_dir)).DisposeAsync();
        await (await StartAsync(_dir, "kv.cluster { initial-state = existing, initial-members = [\"other=http://127.0.0.1:1\"] }")).DisposeAsync();
    }

    [Fact]
    public async Task A_list_without_the_member_itself_is_refused_in_etcds_words()
    {
        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => StartAsync(_dir, "kv.cluster.initial-members = [\"other=http://127.0.0.1:1\"]"));
        Assert.Equal("couldn't find local name \"default\" in the initial cluster configuration", refused.Message);
    }

    [Fact]
    public async Task A_node_without_syncs_keeps_its_data_over_a_restart_of_the_process()
    {
        const string unsafely = "kv.wal.unsafe-no-fsync = true";
        await using (var node = await StartAsync(_dir, unsafely))
        {
            await PutAsync(node, "a", "1");
        }

        await using (var node = await StartAsync(_dir, unsafely))
        {
            Assert.Equal("1", await GetAsync(node, "a"));
        }
    }
}
