using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A running member and the store that it backs up to. Thread-safe.</summary>
/// <param name="Disk">The disk with the key file.</param>
internal sealed record BackupSource(ContinuousBackupSettings Settings, IObjectStore Store, IDisk Disk, MemberState Member, SharedServices Shared)
{
    private volatile BackupKeys? _keys;

    /// <summary>The entries that wait for their upload.</summary>
    public required AppliedLog Log { get; init; }

    /// <summary>Returns a state with all entries that any member has applied; null if there is no majority.</summary>
    public required Func<CancellationToken, Task<StoreRoot?>> ReadLinearizableAsync { get; init; }

    /// <summary>Writes a checkpoint, and completes when it is on disk.</summary>
    public required Func<CancellationToken, Task> CheckpointAsync { get; init; }

    /// <summary>Waits by the member's clock.</summary>
    public required Func<TimeSpan, CancellationToken, Task> DelayAsync { get; init; }

    /// <summary>The other members' reports.</summary>
    public required PeerBackups Peers { get; init; }

    /// <summary>The newest result of reading the backup back.</summary>
    public NewestCheck Checks { get; } = new();

    /// <summary>The id of the key that encrypted when the key file was last read; null before that.</summary>
    public uint? Key => _keys?.Current;

    /// <summary>Whether that file had a key.</summary>
    public bool HasKey(uint key) => _keys?.Has(key) == true;

    public NodeId Self => Member.Status.Self;

    /// <summary>The applied state.</summary>
    public StoreRoot Root => Member.PublishedState.Current;

    /// <summary>The wall clock, in milliseconds since 1970.</summary>
    public long Time => Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The monotonic clock.</summary>
    public MonotonicTime Now => MonotonicTime.Now(Shared.Clock);

    /// <summary>Says why the member cannot back up a state yet; null if it can.</summary>
    public string? WhyNotYet(StoreRoot root)
    {
        if (!Member.HasCurrentData)
        {
            return "this member does not have the cluster's data yet";
        }

        if (!Member.Checkpoints.UsesSegments(root) || root.Lineage.Id == 0 || !Member.Status.Lineage.Matches(root.Lineage.Tag))
        {
            return "the backup begins when all members have started with release 0.2.0 or later";
        }

        return root.Takeover.IsActive ? "the backup begins when the takeover from the other cluster has ended" : null;
    }

    /// <summary>Opens a timeline. The key file is read each time, so a new key needs no restart.</summary>
    /// <exception cref="InvalidDataException">The key file cannot be used.</exception>
    public async Task<Timeline> OpenAsync(TimelineName name, CancellationToken cancel)
    {
        var keys = await Shared.Executor.Run("backup keys", () => BackupKeys.Read(Disk, Settings.KeyFile), cancel).ConfigureAwait(false);
        _keys = keys;
        return new Timeline(Store, name, keys, Shared.Executor);
    }
}
