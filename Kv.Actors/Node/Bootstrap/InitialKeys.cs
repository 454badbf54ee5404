using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The keys of an <see cref="InitialCheckpoint"/>, which have been checked to fit into this member's memory.</summary>
/// <param name="Limits">This member's settings.</param>
internal sealed record InitialKeys(StoreFileLimits Limits)
{
    /// <summary>The database's file, in which large values stay until they are saved; null copies all values into memory.</summary>
    public ValuesInFile? Values { get; private init; }

    /// <summary>The state of a continuous backup, which has the keys; null for a database.</summary>
    public RebuiltState? Rebuilt { get; private init; }

    /// <summary>Whether the history does not fit, so that the cluster has to compact it. Of a database, only the newest versions are loaded.</summary>
    public bool DiscardsHistory { get; private init; }

    /// <summary>Checks the keys of a database. If their history does not fit and may be discarded, it is skipped.</summary>
    /// <param name="mayDiscardHistory">Whether the new cluster may begin with a compaction.</param>
    /// <exception cref="KeysDoNotFitException">The member could not write with these keys.</exception>
    public static InitialKeys InDatabase(IDisk disk, string path, BoltReader reader, StoreFileLimits limits, bool mayDiscardHistory)
    {
        var capacity = limits.Keys;
        var keys = new InitialKeys(limits) { Values = new ValuePlacement(disk, limits.MemoryBytes).Open(path, reader.Bytes) };
        var source = new BoltBucketSource(reader);
        if (reader.Bytes * KeyMemory.MaxPerStoredByte < capacity.LimitBytes || capacity.Covers(EtcdMetadataMapper.MembersIn(source)))
        {
            return keys;
        }

        var census = EtcdSchema.CountKeys(source, keys.Values);
        if (census.Bytes < capacity.LimitBytes)
        {
            return keys;
        }

        // During a takeover the other cluster decides about compactions. Keys that are deleted later take memory until the load reaches their tombstones.
        var maySkip = mayDiscardHistory && !TakeoverState.FromJson(EtcdSchema.ReadMetadata(source).TakeoverJson).IsActive;
        Require(capacity, maySkip ? Math.Max(census.LiveBytes, census.PeakLiveBytes * 2 / 3) : census.Bytes);
        return keys with { DiscardsHistory = true };
    }

    /// <summary>Checks the keys of a continuous backup. Its history is loaded already, because the replay of its log may read it.</summary>
    /// <exception cref="KeysDoNotFitException">The member could not write with these keys.</exception>
    public static InitialKeys Of(RebuiltState rebuilt, StoreFileLimits limits, bool mayDiscardHistory)
    {
        var (capacity, root) = (limits.Keys, rebuilt.Root.Kv);
        var isTooLarge = root.Stats.KeyMemoryBytes >= capacity.LimitBytes && !capacity.Covers(rebuilt.Root.Members);
        if (isTooLarge)
        {
            var live = root.LiveAt(KeyRange.All, root.CurrentRevision);
            Require(capacity, mayDiscardHistory ? live.Sum(static key => KeyMemory.OfSlot(key) + KeyMemory.OfVersion(key)) : root.Stats.KeyMemoryBytes);
        }

        return new InitialKeys(limits) { Rebuilt = rebuilt, DiscardsHistory = isTooLarge };
    }

    private static void Require(KeyCapacity capacity, long keyBytes)
    {
        if (keyBytes >= capacity.LimitBytes)
        {
            throw new KeysDoNotFitException(capacity.Describe(keyBytes));
        }
    }
}
