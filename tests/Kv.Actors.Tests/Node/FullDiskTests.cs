using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests a disk that becomes full: the node ends without losing an acknowledged write.</summary>
public sealed class FullDiskTests : IDisposable
{
    private readonly string _dir = Directory.CreateTempSubdirectory("kv-full-").FullName;

    public void Dispose() => Directory.Delete(_dir, recursive: true);

    [Fact]
    public async Task A_full_disk_stops_the_node_and_acknowledged_writes_survive()
    {
        var disk = new FullDisk();
        var acknowledged = 0;
        await using (var node = await KvNodeTests.StartAsync(_dir, disk: disk))
        {
            for (; acknowledged < 20; acknowledged++)
            {
                await KvNodeTests.PutAsync(node, $"k{acknowledged}", "v");
            }

            disk.IsFull = true;
            var puts = Enumerable.Range(0, 50).Select(i => node.ProposeAsync<PutResponse>(Put($"late{i}", "v"))).ToArray();
            Assert.All(await Task.WhenAll(puts).WaitAsync(PatientTestKit.Patience), static put => Assert.Equal(KvError.Stopped, put.Error));
            Assert.Contains("no space left on the device", (await node.Ended.WaitAsync(PatientTestKit.Patience)).Reason, StringComparison.Ordinal);
        }

        disk.IsFull = false;
        await using (var node = await KvNodeTests.StartAsync(_dir, disk: disk))
        {
            for (var i = 0; i < acknowledged; i++)
            {
                Assert.Equal("v", Value(node.PublishedState.Current, $"k{i}"));
            }

            await KvNodeTests.PutAsync(node, "after", "v");
        }
    }

    [Fact]
    public async Task A_snapshot_needs_no_room_and_a_checkpoint_that_finds_none_fails_alone()
    {
        var disk = new FullDisk();
        await using var node = await KvNodeTests.StartAsync(_dir, disk: disk);
        await KvNodeTests.PutAsync(node, "a", "1");
        disk.IsFullFor = static path => path.Contains("/snap/", StringComparison.Ordinal);
        disk.IsFull = true;
        await using var snapshot = await node.OpenSnapshotAsync(CancellationToken.None).WaitAsync(PatientTestKit.Patience);
        await snapshot.ReadExactlyAsync(new byte[snapshot.Length], TestContext.Current.CancellationToken);
        await Assert.ThrowsAsync<IOException>(() => node.CheckpointAsync(CancellationToken.None).WaitAsync(PatientTestKit.Patience));
        await KvNodeTests.PutAsync(node, "b", "2");
        disk.IsFull = false;
        await node.CheckpointAsync(CancellationToken.None).WaitAsync(PatientTestKit.Patience);
    }

    /// <summary>The real disk, which can be made to report that it is full.</summary>
    private sealed class FullDisk : IDisk
    {
        private readonly PhysicalDisk _disk = PhysicalDisk.Instance;
        private volatile bool _isFull;

        public bool IsFull
        {
            get => _isFull;
            set => _isFull = value;
        }

        public Func<string, bool> IsFullFor { get; set; } = static _ => true;

        public bool DirectoryExists(string path) => _disk.DirectoryExists(path);

        public bool FileExists(string path) => _disk.FileExists(path);

        public void CreateDirectory(string path) => _disk.CreateDirectory(path);

        public IReadOnlyList<string> List(string directory) => _disk.List(directory);

        public IDiskFile Open(string path, DiskOpen mode)
        {
            var file = _disk.Open(path, mode);
            return new FullFile(this, file);
        }

        public void Rename(string from, string to) => _disk.Rename(from, to);

        public void Delete(string path) => _disk.Delete(path);

        public void SyncDirectory(string directory) => _disk.SyncDirectory(directory);

        public IDisposable Lock(string path) => _disk.Lock(path);

        public long CreatedAt(string path) => _disk.CreatedAt(path);

        public FileIdentity IdentityOf(string path) => _disk.IdentityOf(path);

        public IOpenWatch? WatchOpens(string path) => _disk.WatchOpens(path);

        public DiskSpace Space(string path) => _disk.Space(path);

        private void Check(string path)
        {
            if (IsFull && IsFullFor(path))
            {
                throw new DiskFullException(path);
            }
        }

        private sealed class FullFile(FullDisk disk, IDiskFile file) : IDiskFile
        {
            public string Path => file.Path;

            public long Length => file.Length;

            public int Read(Span<byte> buffer, long offset) => file.Read(buffer, offset);

            public void Write(ReadOnlySpan<byte> data, long offset)
            {
                disk.Check(Path);
                file.Write(data, offset);
            }

            public void Sync() => file.Sync();

            public void Allocate(long bytes)
            {
                disk.Check(Path);
                file.Allocate(bytes);
            }

            public void DropCache() => file.DropCache();

            public void SetLength(long bytes)
            {
                disk.Check(Path);
                file.SetLength(bytes);
            }

            public void Dispose() => file.Dispose();
        }
    }
}
