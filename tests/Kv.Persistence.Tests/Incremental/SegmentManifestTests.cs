using System.Security.Cryptography;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Testing;

namespace Kv.Persistence.Tests.Incremental;

public sealed class SegmentManifestTests
{
    private const string Entry = "04" + "d50401" + "04" + "e807" + "1a" + "32" + "8de0b75d" + "02" + "14" + "04" + "d50401";
    private static readonly SegmentInfo _segment = new(new RecordId(2, 0), new RecordId(300, 1), 4, 1000, 26, 50, 0x0badf00d)
    {
        Dead = DeadRecords.None.With([new RecordId(2, 0), new RecordId(300, 1)], 20),
    };

    private readonly SegmentFixture _fixture = new();

    [Fact]
    public void The_format_is_unchanged()
    {
        var path = _fixture.WriteManifest(0x1234, _segment);
        Assert.Equal($"/snap/0000000000001234-0000000000000001-{CheckpointFile.IdOf("raft")}.manifest", path);
        using var manifest = CheckpointFile.Open(_fixture.Disk, path);
        Assert.Equal(Entry, Convert.ToHexStringLower(manifest.Reader.Get(manifest.Reader.Bucket("segments"u8)!, [0, 0, 0, 0])!));
        Assert.Equal("2"u8.ToArray(), manifest.Reader.Get(manifest.Reader.Bucket("kvactors"u8)!, "format"u8));
        var bytes = _fixture.Disk.ReadAll(path);
        Assert.Equal(SHA256.HashData([.. "kvactors-manifest"u8, .. bytes[..^32]]), bytes[^32..]);

        var read = Assert.Single(SegmentManifest.Read(manifest.Reader));
        Assert.Equal(_segment, read with { Dead = _segment.Dead });
        Assert.Equal(("04d50401", 2, 20), (Convert.ToHexStringLower(read.Dead.Encoded), read.Dead.Count, read.Dead.Weight));
    }

    [Fact]
    public void A_list_with_overlapping_segments_and_a_missing_list_are_damage()
    {
        using var overlapping = CheckpointFile.Open(_fixture.Disk, _fixture.WriteManifest(1, _segment, _segment with { First = _segment.Last }));
        Assert.Contains("overlaps", Assert.Throws<DamagedFileException>(() => SegmentManifest.Read(overlapping.Reader)).Message, StringComparison.Ordinal);
        Assert.Null(_fixture.Files.TryReadManifest(CheckpointFile.WriteManifest(_fixture.Disk, "/snap", new CheckpointInfo("raft", 2, 1), static _ => { })));
    }

    [Fact]
    public void A_malformed_entry_is_refused_or_has_sizes_in_range()
    {
        var refused = 0;
        foreach (var seed in TestSeeds.Of(2000, 200_000))
        {
            var failure = Record.Exception(() =>
            {
                var segment = SegmentManifest.Decode(SegmentFixture.Mutate(Convert.FromHexString(Entry), new Random(seed)));
                Assert.True(segment is { Bytes: >= 0, LiveRecords: >= 0, LiveWeight: >= 0 });
            });
            Assert.True(failure is null or InvalidDataException, $"seed {seed}: {failure}");
            refused += failure is null ? 0 : 1;
        }

        Assert.True(refused > 100);
    }

    [Fact]
    public void A_manifest_with_the_same_number_is_the_newer_one_even_if_the_clock_was_set_back()
    {
        var first = CheckpointFile.Write(_fixture.Disk, "/snap", new CheckpointInfo("raft", 7, 100), static _ => { });
        var (second, third) = (_fixture.WriteManifest(7), _fixture.WriteManifest(7));
        Assert.Equal([third, second, first], CheckpointFile.List(_fixture.Disk, "/snap", "raft").Select(static entry => entry.Path));
    }

    [Fact]
    public void A_segment_stays_while_a_manifest_lists_it_or_its_checkpoint_is_being_written()
    {
        var (a, b, c) = (_fixture.Write(2), _fixture.Write(3), _fixture.Write(4));
        Assert.Equal(0, _fixture.Files.Sweep());
        var older = _fixture.WriteManifest(1, a, b);
        _fixture.WriteManifest(2, b);
        _fixture.Files.MarkDamaged(_fixture.Files.PathOf(a));
        Assert.Equal(c.Bytes, _fixture.Files.EndCheckpoint());
        _fixture.Disk.Overwrite(older, [1]);
        Assert.Equal(0, _fixture.Files.Sweep());               // the list is unknown
        _fixture.Disk.Delete(older);
        Assert.Equal(a.Bytes, _fixture.Files.Sweep());
        Assert.Equal([b.Name], _fixture.Disk.List("/snap").Where(static name => !CheckpointFile.IsManifest(name)));
    }

    /// <summary>Regression: the sweep had not listed the new manifest, and took the deleted one for an empty list.</summary>
    [Fact]
    public void A_checkpoint_that_replaces_the_only_manifest_during_a_sweep_keeps_its_segments()
    {
        var segment = _fixture.Write(2);
        var old = _fixture.WriteManifest(1, segment);
        _fixture.Files.EndCheckpoint();
        var disk = new InterruptedDisk(_fixture.Disk, () =>
        {
            _fixture.WriteManifest(2, segment);
            _fixture.Disk.Delete(old);
        });
        Assert.Equal(0, new SegmentDirectory(disk, "/snap").Sweep());
        Assert.Single(_fixture.Read(segment));
    }

    /// <summary>Runs an action after the first listing of a directory.</summary>
    private sealed class InterruptedDisk(SimDisk disk, Action afterList) : IDisk
    {
        private Action? _afterList = afterList;

        public IReadOnlyList<string> List(string directory)
        {
            var names = disk.List(directory);
            Interlocked.Exchange(ref _afterList, null)?.Invoke();
            return names;
        }

        public bool DirectoryExists(string path) => disk.DirectoryExists(path);

        public bool FileExists(string path) => disk.FileExists(path);

        public void CreateDirectory(string path) => disk.CreateDirectory(path);

        public IDiskFile Open(string path, DiskOpen mode) => disk.Open(path, mode);

        public void Rename(string from, string to) => disk.Rename(from, to);

        public void Delete(string path) => disk.Delete(path);

        public void SyncDirectory(string directory) => disk.SyncDirectory(directory);

        public IDisposable Lock(string path) => disk.Lock(path);

        public long CreatedAt(string path) => disk.CreatedAt(path);

        public FileIdentity IdentityOf(string path) => disk.IdentityOf(path);

        public IOpenWatch? WatchOpens(string path) => disk.WatchOpens(path);

        public DiskSpace Space(string path) => disk.Space(path);
    }
}
