using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tests.Apply;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>A member's store and checkpoints on a simulated disk, without actors. Its log is a list in memory, which survives crashes.</summary>
/// <remarks><see cref="Start"/> and <see cref="Save"/> make the calls of the snapshot store and the Raft actor, in their order.</remarks>
internal sealed class SegmentMember
{
    public const string Folder = "/data/member/snap";
    public const int SegmentBytes = 4000;
    private readonly long _madeAt;
    private List<Action<StateMachine>> _log = [];
    private CheckpointTracker _tracker = new();
    private SnapshotMeta? _installed;
    private ulong _durableIndex;

    public SegmentMember(int seed = 1, long memoryBytes = 1 << 30)
    {
        Limits = new StoreFileLimits { SegmentBytes = SegmentBytes, MemoryBytes = memoryBytes };
        Disk = new SimDisk(seed) { Observer = Observe };
        using (var directory = DataDirectory.Open(Disk, "/data"))
        {
            _madeAt = directory.MadeAt;
        }

        Start();
    }

    public static BackgroundExecutor Inline { get; } = new InlineExecutor();

    public SimDisk Disk { get; }

    /// <summary>The settings of the next start.</summary>
    public StoreFileLimits Limits { get; set; }

    public int Version { get; set; } = DataVersion.HasSegments;

    /// <summary>From this operation of the disk on, writes and new files fail with ENOSPC.</summary>
    public long FullFrom { get; set; } = long.MaxValue;

    public long WrittenSegmentBytes { get; private set; }

    /// <summary>The checkpoint of the last <see cref="Save"/>.</summary>
    public IMeasuredCheckpoint? Captured { get; private set; }

    public bool IsRunning { get; private set; }

    public List<Exception> ReadFailures { get; } = [];

    public StateMachine Machine { get; private set; } = null!;

    public MemberState State { get; private set; } = null!;

    public ICheckpointStore Checkpoints => State.Checkpoints;

    public SegmentStore Segments => Checkpoints.Segments;

    public StoreRoot Root => Machine.Root with { DataVersion = Version, ConfState = new ConfState([1, 2]) };

    public IReadOnlyList<CheckpointFile.Entry> Saved => CheckpointFile.List(Disk, Folder, RaftActor.Id);

    public long ManifestBytes => Disk.ReadAll(Saved[0].Path).Length;

    public long SegmentBytesOnDisk => Files(".kvseg").Sum(path => (long)Disk.ReadAll(path).Length);

    public List<string> Files(string suffix) => [.. Disk.Files().Where(path => path.EndsWith(suffix, StringComparison.Ordinal))];

    public void Apply(InternalRaftRequest request) => Apply(machine => machine.Apply(request.Clone()));

    public void Apply(Action<StateMachine> entry)
    {
        _log.Add(entry);
        entry(Machine);
        Machine.Publish((ulong)_log.Count, 1);
    }

    /// <summary>Gives keys new values of 400 bytes. Nine such records fill a segment.</summary>
    public void Put(int count, int from = 0, int step = 1)
    {
        for (var i = 0; i < count; i++)
        {
            Apply(TestRequests.Put($"k{from + (i * step)}", $"{_log.Count}".PadRight(400, 'v')));
        }
    }

    public void Compact()
    {
        Apply(TestRequests.Compact(Machine.Store.CurrentRevision));
        FinishCompaction(Machine);
    }

    public void Save(StoreRoot? root = null)
    {
        root ??= Root;
        _tracker.Saving(root.Meta);
        var info = new CheckpointInfo(RaftActor.Id, (long)root.AppliedIndex, 1);
        var content = Checkpoints.Capture(root, new RaftEvent.Checkpoint(root.Meta, new HardState(1, 1, root.AppliedIndex), default));
        Captured = (IMeasuredCheckpoint)content;
        if (content is IManifestSource manifest)
        {
            try
            {
                manifest.WriteSegments(static file => file.Sync(), static _ => { });
                CheckpointFile.WriteManifest(Disk, Folder, info, manifest.WriteTo);
                manifest.Stored();
                DeleteOldest();
            }
            finally
            {
                manifest.Ended();
            }
        }
        else
        {
            var database = (ICheckpointSource)content;
            database.Stored(CheckpointFile.Write(Disk, Folder, info, database.WriteTo));
            DeleteOldest();
        }

        _durableIndex = root.AppliedIndex;
        State.Snapshots.RemoveUpTo(_tracker.Saved(info.SequenceNr, content is IManifestSource).SnapshotsUpTo);
    }

    /// <summary>Writes the checkpoints that an idle member asks for, and fails if they do not end.</summary>
    public void Idle()
    {
        for (var left = Segments.Newest.Count + 4; Checkpoints.WantedAfter(Root) is not null; left--)
        {
            Assert.True(left > 0, "the store keeps asking for checkpoints");
            Save();
        }
    }

    /// <summary>Loads the newest usable checkpoint or received snapshot, and replays the log.</summary>
    public void Start()
    {
        IsRunning = false;
        using (var directory = DataDirectory.Open(Disk, "/data"))
        {
            Assert.Equal(_madeAt, directory.MadeAt);           // otherwise it counts as a copy
        }

        var (self, checkpoints) = (new NodeId(1), ICheckpointStore.For(Disk, Folder, RaftActor.Id, Limits));
        checkpoints.Segments.Values!.ReadFailed = ReadFailures.Add;
        (Machine, _tracker) = (new StateMachine(self, 0), new CheckpointTracker());
        State = new MemberState(
            new NodeStatus(self, new ClusterId(9)), new PublishedState(Machine.Root), new ProposalTable(self, 0, limit: 10), new PeerConnectivity(),
            new ReceivedSnapshots(Disk, Folder) { Checkpoints = checkpoints })
        {
            Checkpoints = checkpoints,
        };
        var isIntact = checkpoints.SetDamagedAside(leastSequenceNr: Saved.Count > 1 ? Saved[1].SequenceNr : 0).Count == 0;
        SnapshotCleanup.RemoveLeftovers(Disk, Folder);
        if (Saved is [var newest, ..])
        {
            var file = CheckpointFile.Open(Disk, (newest.IsCompressed ? CompressedCheckpoint.Unpack(Disk, Folder, newest) : newest).Path);
            using var recovered = checkpoints.Open(file);
            Machine = recovered.Load(Machine, Inline);
            _tracker.Begin(newest.SequenceNr, recovered.Raft.Meta);
            Assert.True(!newest.HasSegments || Disk.ReadAll("/data/member/kvactors-format").AsSpan().SequenceEqual("kvactors-data 2\n"u8));
        }

        _durableIndex = isIntact ? _durableIndex : 0;
        Assert.True(Machine.Root.AppliedIndex >= _durableIndex, $"the checkpoint of entry {_durableIndex} is lost");
        if (_installed is { } installed && installed.Index > Machine.Root.AppliedIndex)
        {
            Load(installed);
        }

        _log.Skip((int)Machine.Root.AppliedIndex).ToList().ForEach(entry => entry(Machine));
        Machine.Publish((ulong)_log.Count, 1);
        IsRunning = true;
    }

    /// <summary>Sets the newest checkpoint aside, as a start does with a damaged one.</summary>
    public void SetNewestAside()
    {
        CheckpointFile.SetAside(Disk, Folder, RaftActor.Id, Saved[0]);
        _durableIndex = 0;
    }

    /// <summary>Receives and installs a leader's newest checkpoint.</summary>
    /// <param name="leader">The leader.</param>
    /// <param name="maxBytes">The transfer is interrupted after this many bytes.</param>
    /// <returns>The number of bytes sent.</returns>
    public long Receive(SegmentMember leader, long maxBytes = long.MaxValue)
    {
        var source = SegmentSource.Open(leader.Segments, [1])!;
        using var incoming = new IncomingSegmentSnapshot(State, Inline, source.Id, new RaftMessage.InstallSnapshot(source.Meta) { From = 2, To = 1, Term = 1 });
        var sent = 0L;
        try
        {
            while (incoming.Offset < source.AboutBytes && sent < maxBytes)
            {
                var chunk = source.Read(incoming.Offset, (int)Math.Min(sent == 0 ? leader.ManifestBytes + 4 : 1500, source.AboutBytes - incoming.Offset));
                sent += chunk.Length;
                incoming.WriteAsync(chunk).GetAwaiter().GetResult();
            }

            if (sent < maxBytes)
            {
                incoming.StoreAsync(source.Tail).GetAwaiter().GetResult();
                Install(leader, source.Meta);
            }

            return sent;
        }
        catch (IOException failure) when (!Disk.HasCrashed)
        {
            incoming.Abandon(failure);
            throw;
        }
        finally
        {
            source.Release();
        }
    }

    /// <summary>Installs a leader's snapshot that has been stored.</summary>
    public void Install(SegmentMember leader, SnapshotMeta meta)
    {
        (_installed, _log) = (meta, leader._log[..(int)meta.Index]);
        Load(meta);
    }

    /// <summary>Compares the state with that of a machine that has applied the log and never saved a checkpoint.</summary>
    public void AssertWhole()
    {
        var expected = new StateMachine(new NodeId(1), 0);
        _log.ForEach(entry => entry(expected));
        FinishCompaction(expected);
        FinishCompaction(Machine);
        Assert.Equal(Describe(expected.Root), Describe(Machine.Root));
        Assert.Empty(ReadFailures);
    }

    /// <summary>Asserts that there are at most two checkpoints, both intact, and no files that no manifest lists.</summary>
    public void AssertNoGarbage()
    {
        Assert.InRange(Saved.Count, 1, 2);
        var manifests = Files(".manifest").Where(static path => !ReceivedManifest.IsPartial(path)).ToList();
        var segments = manifests.SelectMany(path => Segments.Files.TryReadManifest(path)!).ToList();
        Segments.Files.Verify(segments, readsAllValues: true);
        Assert.Equal(
            segments.Select(Segments.Files.PathOf).Concat(manifests).Append("/data/member/kvactors-format").Append("/data/member/kvactors-created")
                .Distinct().Order(StringComparer.Ordinal),
            Disk.Files().Except(Files(CheckpointFile.BrokenSuffix)));
    }

    /// <summary>Flips a bit in the first value, or in the index, of one of the newest checkpoint's segments.</summary>
    /// <returns>The segment's path.</returns>
    public string Damage(Index segment, bool isInIndex = false)
    {
        var path = Segments.Files.PathOf(Segments.Newest[segment.GetOffset(Segments.Newest.Count)]);
        var bytes = Disk.ReadAll(path);
        bytes[isInIndex ? ^1 : 20] ^= 1;
        Disk.Overwrite(path, bytes);
        return path;
    }

    private static void FinishCompaction(StateMachine machine)
    {
        while (machine.Store.IsCompacting)
        {
            machine.Store.CompactStep();
        }

        machine.Publish(machine.Root.AppliedIndex, 1);
    }

    private static List<object> Describe(StoreRoot root) =>
    [
        (root.Kv.CurrentRevision, root.Kv.CompactRevision, root.Kv.Stats.Keys, root.Kv.Stats.Records, root.Kv.Stats.SizeBytes, root.Takeover.Phase),
        (KvHasher.HashKv(root.Kv, 0, out var hash), hash),
        .. root.Leases.InOrder().Select(static lease => (object)lease.Id),
        .. root.Kv.Records().Select(static record => (object)(
            record.Revision, Convert.ToHexString(record.Key), record.CreateRevision, record.Version, record.Lease,
            Convert.ToBase64String(record.ReadValue().Span))),
    ];

    private void Load(SnapshotMeta received)
    {
        using var reader = State.Snapshots.Open(received);
        Machine = Checkpoints.LoadSegments(reader, received, Machine);
    }

    private void DeleteOldest() => Saved.Skip(2).ToList().ForEach(old => CheckpointFile.Delete(Disk, Folder, old));

    private void Observe(string path, string change, long offset, long bytes)
    {
        if (Disk.Operations + 1 >= FullFrom && change is "write" or "create")
        {
            throw new DiskFullException(path);
        }

        WrittenSegmentBytes += path.Contains(SegmentInfo.Suffix, StringComparison.Ordinal) ? bytes : 0;
    }

    private sealed class InlineExecutor : BackgroundExecutor
    {
        public override Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel)
        {
            var task = new Task<T>(work, cancel);
            task.RunSynchronously(TaskScheduler.Default);
            return task;
        }

        public override IEnumerable<T> Ahead<T>(IEnumerable<T> sequence) => sequence;
    }
}
