using System.Collections.Concurrent;
using System.Text;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Simulation.Machines;
using Kv.Simulation.Recovery;
using Kv.Testing;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>The bucket of a run, with the settings and the key file that the seed has drawn for it. It outlives all machines.</summary>
internal sealed class SimBucket
{
    private const string KeyPath = $"{MountedDisk.MountPoint}/backup.keys";
    private readonly SimDisk _keyDisk = new(0);
    private string _keyText = "";

    public SimBucket(Prng random)
    {
        Random = random;
        UploadInterval = TimeSpan.FromSeconds(random.NextInt(1, 3));
        BaseInterval = TimeSpan.FromSeconds(3 << random.NextInt(3));
        Retention = random.NextBool(0.3) ? TimeSpan.Zero : 4 * BaseInterval;
        _keyDisk.CreateDirectory(MountedDisk.MountPoint);
        if (random.NextBool(0.5))
        {
            AddKey();
        }
    }

    /// <summary>Decides on the latencies and the failures of requests.</summary>
    public Prng Random { get; }

    public TimeSpan UploadInterval { get; }

    public TimeSpan BaseInterval { get; }

    /// <summary>The shortest one that leaves the time between two surveys as it is.</summary>
    public TimeSpan VerifyInterval => 4 * BaseInterval;

    /// <summary>Zero keeps everything.</summary>
    public TimeSpan Retention { get; }

    /// <summary>The objects. Their content never reaches the run's fingerprint, because the nonces of encrypted objects are random.</summary>
    public ConcurrentDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    public ObjectDamage Damage { get; } = new();

    /// <summary>Whether members see the damage; turned off by a deliberate bug.</summary>
    public bool ShowsDamage { get; set; } = true;

    /// <summary>The content of the key file.</summary>
    public BackupKeys Keys { get; private set; } = BackupKeys.None;

    /// <summary>Called after an object was stored, with its name and the content that it has replaced.</summary>
    public Action<string, byte[]?> Stored { get; set; } = static (_, _) => { };

    /// <summary>Called after an object was deleted.</summary>
    public Action<string> Deleted { get; set; } = static _ => { };

    /// <summary>Returns the content to store for an upload; replaced by a deliberate bug.</summary>
    public Func<string, byte[], byte[]> Rewrite { get; set; } = static (_, content) => content;

    /// <summary>Whether a member's listing has a name; replaced by a deliberate bug.</summary>
    public Predicate<string> IsListed { get; set; } = static _ => true;

    /// <summary>The settings of all members. The buffer is the smallest that is allowed.</summary>
    public string Hocon => $$"""
        kv.backup.continuous {
          to = "{{MemoryObjectStore.Url}}"
          key-file = {{HoconText.Quote(Keys == BackupKeys.None ? "" : KeyPath)}}
          upload-interval = {{UploadInterval.TotalSeconds}}s
          base-interval = {{BaseInterval.TotalSeconds}}s
          verify-interval = {{VerifyInterval.TotalSeconds}}s
          retention = {{Retention.TotalSeconds}}s
          buffer-bytes = 1MiB
        }
        """;

    /// <summary>Puts a new key at the top of the key file.</summary>
    public void AddKey()
    {
        var key = new byte[32];
        Random.NextBytes(key);
        _keyText = $"{Convert.ToHexString(key)}\n{_keyText}";
        SmallFile.Write(_keyDisk, KeyPath, Encoding.ASCII.GetBytes(_keyText));
        Keys = BackupKeys.Read(_keyDisk, KeyPath);
    }

    /// <summary>Creates the client of a member.</summary>
    public IObjectStore Open(SimProcess process)
    {
        var client = new SimBucketClient(this, process);
        return ShowsDamage ? new DamagedStore(client, Damage) : client;
    }

    /// <summary>Returns a machine's disk with the key file mounted.</summary>
    public IDisk FileSystemOf(SimMachine machine) => new MountedDisk(machine.Disk, _keyDisk);

    /// <summary>Verifies and decrypts the content of an object, which stays unchanged.</summary>
    public ReadOnlyMemory<byte> PayloadOf(string name, byte[] content) => ObjectEnvelope.Open(name, content.ToArray(), Keys);

    public override string ToString() =>
        $"uploads every {UploadInterval}, bases every {BaseInterval}, retention {Retention}, {(Keys == BackupKeys.None ? "no key" : "encrypted")}";
}
