using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Testing;

namespace Kv.Actors.Tests.Backups;

/// <summary>A backup directory on a simulated disk, with members that write real files to it.</summary>
internal sealed class BackupBench
{
    public const string Directory = "/backup", Url = "http://a:2380";

    public static readonly TimeSpan Day = TimeSpan.FromDays(1), Year = TimeSpan.FromDays(365);
    public static readonly BackupOwner Owner = new(new ClusterId(7), [Url]);

    private TimeSpan _elapsed;

    public BackupBench(int seed = 1)
    {
        Disk = new SimDisk(seed);
        Disk.CreateDirectory(Directory);
    }

    public SimDisk Disk { get; }

    public IReadOnlyList<string> Names => Disk.List(Directory);

    public static Lineage Bootstrapped(ulong id) => new(id, LineageOrigin.Bootstrap, 0);

    public static Lineage Restored(ulong id, params Lineage[] replaced) => new Lineage(id, LineageOrigin.Restore, 0).Replacing(replaced);

    public static Lineage Updated(ulong id) => Lineage.None with { Id = id };

    public void Advance(TimeSpan time) => _elapsed += time;

    public Member Start(Lineage lineage, int keep = 2, int keepDays = 0, string log = "", BackupOwner? owner = null) =>
        new(this, lineage, new BackupSettings { Directory = Directory, Keep = keep, KeepFor = keepDays * Day }, owner ?? Owner, log);

    public Member Start(Lineage lineage, TimeSpan interval) =>
        new(this, lineage, new BackupSettings { Directory = Directory, Interval = interval }, Owner, log: "");

    /// <summary>Lists the revisions of a lineage's files, in ascending order.</summary>
    public List<long> Revisions(Lineage lineage)
    {
        var catalog = new BackupCatalog(Disk, Directory);
        catalog.Refresh();
        return [.. catalog.Usable.Where(backup => backup.Lineage.Id == lineage.Id).Select(static backup => backup.Revision).Order()];
    }

    public StoredBackup Find(BackupOwner? owner = null) => BackupSearch.Find(Disk, Directory, owner ?? Owner).Backup;

    /// <summary>Flips a bit that only the checksum covers.</summary>
    public void Rot(StoredBackup backup)
    {
        var bytes = Disk.ReadAll(backup.Path);
        bytes[^40] ^= 1;
        Disk.Overwrite(backup.Path, bytes);
    }

    /// <summary>A member's state, clock and backup writer.</summary>
    internal sealed class Member : TimeProvider
    {
        private static readonly DateTimeOffset _start = new(2026, 12, 24, 12, 0, 0, TimeSpan.Zero);

        private readonly BackupBench _bench;
        private readonly Func<BackupWriter> _createWriter;
        private readonly MemberSet _members;
        private BackupWriter _writer;
        private ulong _index;

        public Member(BackupBench bench, Lineage lineage, BackupSettings settings, BackupOwner owner, string log)
        {
            (_bench, Lineage) = (bench, lineage);
            _members = MemberSet.Empty.With(new ClusterMember(new NodeId(1), "a", [.. owner.PeerUrls], [], false));
            _createWriter = () => new BackupWriter(bench.Disk, settings, owner, this, log) { KeyFile = KeyFile };
            _writer = _createWriter();
        }

        public StateMachine Machine { get; } = new(new NodeId(1), 0);

        public Lineage Lineage { get; set; }

        /// <summary>The offset of the wall clock. The monotonic clock is not affected.</summary>
        public TimeSpan ClockError { get; set; }

        /// <summary>Takes effect at the next <see cref="Restart"/>.</summary>
        public string KeyFile { get; set; } = "";

        public bool HasAlarm { get; set; }

        /// <summary>Called whenever the writer asks for the state.</summary>
        public Action? OnRead { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _bench._elapsed.Ticks;

        public override DateTimeOffset GetUtcNow() => _start + _bench._elapsed + ClockError;

        public void Restart() => _writer = _createWriter();

        /// <summary>Writes the keys <c>k0</c>, <c>k1</c> and so on, each in a revision of its own.</summary>
        public void Put(int keys = 1)
        {
            for (var i = 0; i < keys; i++)
            {
                var key = ByteString.CopyFromUtf8($"k{i}");
                Apply(new InternalRaftRequest { Put = new PutRequest { Key = key, Value = key } });
            }
        }

        public void Delete(string from = "k", string to = "l") => Apply(new InternalRaftRequest
        {
            DeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(from), RangeEnd = ByteString.CopyFromUtf8(to) },
        });

        public void Compact() => Apply(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = Machine.Root.Kv.CurrentRevision } });

        public BackupResult Poll(bool isLeader = true) => _writer.Run(State, isLeader);

        /// <summary>Each day, changes a key and polls.</summary>
        /// <returns>The last backup.</returns>
        public StoredBackup Days(int days, bool isIdle = false)
        {
            StoredBackup? last = null;
            for (var day = 0; day < days; day++)
            {
                _bench.Advance(Day);
                Put(isIdle ? 0 : 1);
                var result = Poll();
                last = result.Written ?? throw new InvalidOperationException($"No backup was written: {result.Failure}");
            }

            return last!;
        }

        private void Apply(InternalRaftRequest request)
        {
            Machine.Apply(request, ++_index);
            Machine.Publish(_index, 1);
        }

        private StoreRoot State()
        {
            OnRead?.Invoke();
            return Machine.Root with
            {
                Lineage = Lineage,
                Members = _members,
                Alarms = HasAlarm ? AlarmSet.Empty.Raise(new NodeId(2), AlarmType.Corrupt) : AlarmSet.Empty,
            };
        }
    }
}
