using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>The keys that were loaded from the segments of a manifest.</summary>
/// <param name="Keys">The store, with its restore ended.</param>
/// <param name="Saved">The segments.</param>
/// <param name="Damage">The damaged values that were found. They stay in their files.</param>
internal sealed record LoadedSegments(MvccStore Keys, SavedSegments Saved, IReadOnlyList<DamagedFileException> Damage);

/// <summary>Loads the keys of a manifest. Of a store that does not fit into memory it reads only the indexes.</summary>
internal static class SegmentLoader
{
    /// <summary>Loads the keys, on any thread. O(live records).</summary>
    /// <exception cref="DamagedFileException">A segment is missing, or its index is damaged.</exception>
    /// <exception cref="KeysDoNotFitException">The keys do not fit beside <paramref name="heldBytes"/> of other keys.</exception>
    public static LoadedSegments Load(SegmentStore store, BoltReader manifest, long heldBytes = 0)
    {
        var segments = SegmentManifest.Read(manifest);
        var saved = new SavedSegments(segments, segments is [.., var last] ? SavedSegments.RevisionOf(last.Last) : default, RemovalCount: 0);
        store.Limits.Keys.CheckLoad(new BoltBucketSource(manifest), saved.LiveWeight, () => Count(store, segments), heldBytes);
        var memory = saved.LiveWeight <= store.Limits.MemoryBytes ? new ValueSegments() : null;
        var keys = new MvccStore();
        var reader = new SegmentReader();
        var damage = new List<DamagedFileException>();
        using var undisturbed = NoGcScope.Begin(saved.LiveWeight);
        keys.BeginRestore();
        foreach (var segment in segments)
        {
            using var file = store.Files.Open(segment);
            var values = memory is null ? store.OpenValues(segment) : null;
            reader.Begin(file, segment);
            while (reader.MoveNext())
            {
                try
                {
                    keys.Restore(Read(reader, memory, values));
                }
                catch (DamagedFileException damaged)
                {
                    damage.Add(damaged);
                    values = store.OpenValues(segment);        // for the rest of the segment too
                    keys.Restore(Read(reader, memory, values));
                }
            }
        }

        keys.EndRestore(EtcdSchema.ReadMetadata(new BoltBucketSource(manifest)).CompactRevision);
        saved = saved with
        {
            InUse = memory is null ? segments.Select(static segment => segment.Name).ToHashSet() : [],
            HasRewritesLeft = store.Planner.Choose(segments, 0).Count > 0,
        };
        return new LoadedSegments(keys, saved, damage);
    }

    private static KeyCensus Count(SegmentStore store, IEnumerable<SegmentInfo> segments)
    {
        var census = new KeyCensus();
        var reader = new SegmentReader();
        foreach (var segment in segments)
        {
            using var file = store.Files.Open(segment);
            reader.Begin(file, segment);
            while (reader.MoveNext())
            {
                var fields = reader.Fields;
                census.Add(reader.Key, fields.ValueLength, new LeaseId(fields.Lease), isTombstone: fields.Version == 0);
            }
        }

        return census;
    }

    private static KeyVersion Read(SegmentReader reader, ValueSegments? memory, ValueFile? values)
    {
        var key = reader.Key.ToArray();
        var fields = reader.Fields;
        var revision = SavedSegments.RevisionOf(fields.Id);
        if (fields.Version == 0)
        {
            return KeyVersion.Tombstone(key, revision);
        }

        var place = PlaceValue(reader, memory, values);
        return new KeyVersion(key, place, revision, fields.CreateRevision, fields.Version, new LeaseId(fields.Lease));
    }

    private static ValuePlace PlaceValue(SegmentReader reader, ValueSegments? memory, ValueFile? values)
    {
        var fields = reader.Fields;
        if (fields.ValueLength == 0)
        {
            return new ValuePlace(Array.Empty<byte>(), 0, 0);
        }

        if (values is not null)
        {
            return values.PlaceOf(reader.ValueOffset, fields.ValueLength, fields.ValueChecksum);
        }

        return memory!.Add(reader.ReadValue());
    }
}
