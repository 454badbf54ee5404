using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>A backup, loaded as the first state of a new cluster.</summary>
internal sealed class RestoredBackup
{
    private readonly InitialCheckpoint _checkpoint;

    private RestoredBackup(MemberIdentity identity, InitialCheckpoint checkpoint)
    {
        Identity = identity;
        _checkpoint = checkpoint;
    }

    /// <summary>This member's identity in the new cluster, with its pending lineage.</summary>
    public MemberIdentity Identity { get; }

    /// <summary>The state that the cluster begins with.</summary>
    public StoreRoot Root => _checkpoint.Root;

    /// <summary>The store's revision in it.</summary>
    public long Revision => Root.Kv.CurrentRevision;

    /// <summary>Number of live keys in it.</summary>
    public long Keys => Root.Kv.Stats.Keys;

    /// <summary>Writes the marker of a running restore. Without it, the checkpoint would look like the data of a member that lost its identity.</summary>
    public static void Begin(IDisk disk, DataDirectory directory) => SmallFile.Write(disk, MarkerIn(directory), "until there is an identity\n"u8.ToArray());

    /// <summary>Deletes that marker, once the member has its identity.</summary>
    public static void End(IDisk disk, DataDirectory directory) => DataLayout.DeleteDurably(disk, directory.Root, DataLayout.Restoring);

    /// <summary>Sets aside the checkpoint of a restore that crashed before it wrote the identity, so that this start can restore again.</summary>
    public static void SetUnfinishedAside(IDisk disk, KvSettings settings, DataDirectory directory)
    {
        if (settings.RestoreFrom.Length > 0 && disk.FileExists(MarkerIn(directory)))
        {
            ICheckpointStore.For(disk, directory.SnapPath, RaftActor.Id).SetInitialAside();
        }
    }

    /// <summary>Loads the backup of a plan that includes this member. A continuous backup must have been rebuilt.</summary>
    /// <param name="plan">The backup and the members.</param>
    /// <param name="origin">Whether a start or an operator has requested the restore.</param>
    /// <param name="replaced">Lineages that this member had.</param>
    /// <param name="seenRevision">The highest revision that this member has had; the new revision is higher. Null keeps the backup's revision.</param>
    /// <param name="clock">For the revision bump.</param>
    /// <param name="limits">This member's memory.</param>
    /// <exception cref="InvalidDataException">The backup cannot be read, or does not fit; the message says why.</exception>
    public static RestoredBackup Read(
        IDisk disk, RestorePlan plan, LineageOrigin origin, IReadOnlyList<Lineage> replaced, long? seenRevision, TimeProvider clock, StoreFileLimits limits)
    {
        var path = plan.Backup.Path;
        var initial = plan.Initial ?? throw new ArgumentException(plan.WhyNotHere, nameof(plan));
        InitialCheckpoint checkpoint;
        InitialKeys keys;
        try
        {
            var rebuilt = plan.Continuous?.State;
            if (plan.Continuous is not null && rebuilt is null)
            {
                throw new ArgumentException($"{path} is not downloaded", nameof(plan));
            }

            var file = new BackupDisk(disk, plan.Keys);
            using var reader = rebuilt?.OpenMetadata() ?? new BoltReader(BoltSource.From(file.Open(path, DiskOpen.Read)));
            var source = new BoltBucketSource(reader);
            var index = Math.Max(1, EtcdSchema.ReadMetadata(source).ConsistentIndex);
            var mayDiscard = seenRevision is not null;
            keys = rebuilt is null ? InitialKeys.InDatabase(file, path, reader, limits, mayDiscard) : InitialKeys.Of(rebuilt, limits, mayDiscard);
            checkpoint = InitialCheckpoint.Create(source, initial, isRestored: true, index, term: 1, lastTerm: 1, keys);
        }
        catch (Exception unreadable) when (unreadable is DamagedFileException or KeysDoNotFitException)
        {
            throw new InvalidDataException($"{path} cannot be restored: {unreadable.Message}", unreadable);
        }

        var saved = checkpoint.Root.Lineage;
        var revision = checkpoint.Root.Kv.CurrentRevision;
        IReadOnlyList<StoredBackup> givenUp = [.. plan.Newer, .. plan.Continuous?.GivenUp ?? []];
        var highest = givenUp.Select(static newer => newer.Revision).Append(revision).Append(seenRevision ?? 0).Max();
        var now = clock.GetUtcNow().ToUnixTimeMilliseconds();
        var lineage = new Lineage(0, origin, checkpoint.Basis)
        {
            Token = plan.Token,
            MayHideNewerData = origin == LineageOrigin.RestoreAtStart
                && plan.Members.Any(member => plan.Backup.Members.All.Any(earlier => earlier.IsAt(member.PeerUrls))),
        };
        var written = plan.Current is { Revision: 1 } ? [] : replaced;         // all lineages agree on the empty store
        var isMisleading = Lineage.HaveReused(written.Concat(givenUp.Select(static newer => newer.Lineage)), saved, revision);
        lineage = lineage.GoingBack(seenRevision is null ? null : highest, now, keepsHistory: !keys.DiscardsHistory && !isMisleading);
        var seenAt = Math.Max(0, plan.SearchedAt ?? now);
        var restored = plan.Backup with { Lineage = saved, Revision = revision };
        lineage = lineage.Replacing(replaced).Replacing(saved, restored.ToFork(seenAt));
        lineage = BackupHistory.GiveUp(lineage, givenUp, seenAt);
        if (plan.Current is { } current)
        {
            // The other members of this lineage may run until the operator restores them too, so this fork has no time.
            lineage = lineage.Replacing(current.Lineage, current.Revision);
        }

        return new RestoredBackup(initial with { Lineage = lineage, BackupSecret = RestoreSecret.Of(checkpoint.Root.Auth) }, checkpoint);
    }

    /// <summary>Writes the member's first checkpoint; it is durable when this returns.</summary>
    public void Save(IDisk disk, string directory, TimeProvider clock) => _checkpoint.Save(disk, directory, clock);

    private static string MarkerIn(DataDirectory directory) => DataLayout.PathOf(directory.Root, DataLayout.Restoring);
}
