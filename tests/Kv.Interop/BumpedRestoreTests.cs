using System.Buffers.Binary;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests a restore after which no client sees a revision again: <c>etcdutl snapshot restore --bump-revision --mark-compacted</c>.</summary>
/// <remarks>
/// Debian has no etcdutl, so the test modifies the snapshot as etcdutl 3.5.30 does and restores it with the older etcdctl. The expected answers come
/// from an etcd 3.5.30 that was started on the same data.
/// </remarks>
[SystemTier(Suite.Core)]
public sealed class BumpedRestoreTests : IDisposable
{
    private const long Bump = 10_000;

    private readonly string _scratch = Directory.CreateTempSubdirectory("kv-bumped-").FullName;

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    /// <summary>The last record is a put or a delete, and the scheduled compaction is ahead of the last finished compaction.</summary>
    [InteropFact("etcdctl")]
    public async Task Members_restored_from_one_file_continue_above_every_earlier_revision()
    {
        var (saved, bumped) = (Path.Combine(_scratch, "saved.db"), Path.Combine(_scratch, "bumped.db"));
        await using (var origin = await KvServer.StartAsync())
        {
            foreach (var key in (string[])["a", "b", "c"])
            {
                await Ctl(origin, "put", key, "v");
            }

            await Ctl(origin, "compact", "3");
            await Ctl(origin, "del", "c");                     // revision 5
            await Ctl(origin, "snapshot", "save", saved);
        }

        BumpRevision(saved, bumped, last: 5);
        foreach (var count in (int[])[1, 3])
        {
            var members = Enumerable.Range(0, count).Select(static i => KvServer.Prepare($"m{i}")).ToList();
            var cluster = string.Join(',', members.Select(static member => $"{member.Name}={member.PeerUrl}"));
            try
            {
                foreach (var member in members)
                {
                    (await Command.RunAsync("etcdctl",
                        ["snapshot", "restore", bumped, "--skip-hash-check", "--data-dir", member.DataDir, "--name", member.Name, "--initial-cluster", cluster,
                         "--initial-advertise-peer-urls", member.PeerUrl], variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" })).Succeeded();
                    member.UseFlags($"--initial-cluster={cluster}");
                }

                await Task.WhenAll(members.Select(static member => member.LaunchAsync()));
                foreach (var member in members)
                {
                    Assert.Equal("a\nv\nb\nv\n", await Ctl(member, "get", "", "--from-key"));
                    Assert.Contains(
                        "required revision has been compacted", (await TryCtl(member, "get", "a", "--rev", "10004")).Error, StringComparison.Ordinal);
                    Assert.Equal("a\nv\n", await Ctl(member, "get", "a", "--rev", "10005"));
                    Assert.Contains("required revision has been compacted", (await TryCtl(member, "watch", "a", "--rev", "3")).Error, StringComparison.Ordinal);
                }

                Assert.Contains("\"revision\":10006", await Ctl(members[0], "put", "new", "v", "-w", "json"), StringComparison.Ordinal);
                Assert.Contains("\"revision\":10006", await Ctl(members[^1], "get", "new", "-w", "json"), StringComparison.Ordinal);
            }
            finally
            {
                await Task.WhenAll(members.Select(static member => member.DisposeAsync().AsTask()));
            }
        }
    }

    [InteropFact("etcdctl", "etcd")]
    public async Task A_snapshot_and_a_backup_before_the_next_write_have_the_raised_revision()
    {
        var saved = Path.Combine(_scratch, "saved.db");
        var bumped = Path.Combine(_scratch, "bumped.db");
        var backups = Directory.CreateDirectory(Path.Combine(_scratch, "backups")).FullName;
        await using var origin = await KvServer.StartAsync();
        await Ctl(origin, "put", "a", "v");
        await Ctl(origin, "snapshot", "save", saved);
        BumpRevision(saved, bumped, last: 2);

        await using var member = KvServer.Prepare("m", $"--backup-dir={backups}", "--backup-interval=1s", "--backup-keep=0");
        await RestoreAsync(member, bumped);
        await member.LaunchAsync();
        await Ctl(member, "snapshot", "save", saved);
        await Eventually.HoldsAsync(() => Directory.GetFiles(backups, "*.db").Length > 0);
        foreach (var file in Directory.GetFiles(backups, "*.db").Prepend(saved))
        {
            Assert.Contains("\"revision\":10002", await Ctl(member, "snapshot", "status", file, "-w", "json"), StringComparison.Ordinal);
        }

        await using var etcd = KvServer.Prepare("e", "--election-timeout=500");
        etcd.Build = KvServer.Etcd;
        await RestoreAsync(etcd, saved);
        await etcd.LaunchAsync();
        Assert.Equal("a\nv\n", await Ctl(etcd, "get", "", "--from-key"));
        Assert.Contains("\"revision\":10003", await Ctl(etcd, "put", "new", "v", "-w", "json"), StringComparison.Ordinal);
    }

    private static Task<string> RestoreAsync(KvServer member, string file) => Ctl(
        member, "snapshot", "restore", file, "--skip-hash-check", $"--data-dir={member.DataDir}", $"--name={member.Name}",
        $"--initial-cluster={member.Name}={member.PeerUrl}", $"--initial-advertise-peer-urls={member.PeerUrl}");

    /// <summary>Modifies a snapshot as etcdutl does: adds an empty record at the new revision and schedules a compaction at that revision.</summary>
    private static void BumpRevision(string from, string to, long last)
    {
        var revision = new byte[17];
        BinaryPrimitives.WriteInt64BigEndian(revision, last + Bump);
        revision[8] = (byte)'_';
        using var reader = new BoltReader(BoltSource.From(File.ReadAllBytes(from)));
        using var file = File.Create(to);
        var writer = new BoltWriter(file);
        var (source, sink) = (new BoltBucketSource(reader), new BoltBucketSink(writer));
        foreach (var name in reader.BucketNames())
        {
            var records = new SortedDictionary<string, byte[]>(StringComparer.Ordinal);
            for (var cursor = source.Open(name)!; cursor.MoveNext();)
            {
                records.Add(Convert.ToHexString(cursor.Key), cursor.Value.ToArray());
            }

            if (name.AsSpan().SequenceEqual("key"u8))
            {
                records.Add(Convert.ToHexString(revision), []);
            }

            if (name.AsSpan().SequenceEqual("meta"u8))
            {
                records[Convert.ToHexString("scheduledCompactRev"u8)] = revision;
            }

            sink.BeginBucket(name);
            foreach (var (key, value) in records)
            {
                sink.Add(Convert.FromHexString(key), value);
            }

            sink.EndBucket();
        }

        writer.Finish();
    }

    private static async Task<string> Ctl(KvServer server, params string[] arguments) => (await TryCtl(server, arguments)).Succeeded();

    private static Task<CommandResult> TryCtl(KvServer server, params string[] arguments) => Command.RunAsync(
        "etcdctl", ["--endpoints", server.Endpoint, "--dial-timeout", "20s", "--command-timeout", "30s", .. arguments],
        variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });
}
