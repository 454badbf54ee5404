namespace Kv.Actors.Model;

/// <summary>The keys of Akka.Persistence's data in the store, and the quota that each counts against.</summary>
/// <remarks>
/// <code>
///  akka/events/PID/0000000000000017                   an event                   event quota
///  akka/event-tags/TAG/SECTION/PID/0000000000000017   its entry in a tag index   event quota
///  akka/event-order/REVISION, akka/events/%order      the index of all events    event quota
///  akka/snapshots/PID/0000000000000017                a snapshot                 event quota plus an eighth
///  akka/snapshot-parts/PID/0000000000000017/ID/N      part of a large snapshot   event quota plus an eighth
///  akka/persistence-ids/PID, akka/writers/PID         one per persistent actor   store quota
///  akka/imports/PID                                   one per imported actor     store quota
///  akka/projections/NAME/…, akka/read-models/NAME/…   a projection               store quota
///  akka/held-events/NAME/…, akka/skipped-events/…     a projection               store quota
///  akka/deleted-tags/TAG                              one per tag                store quota
/// </code>
/// This file is also compiled into the client's assembly.
/// </remarks>
internal static class PersistenceKeys
{
    /// <summary>Events, by persistence id and sequence number.</summary>
    public const string Events = "akka/events/";

    /// <summary>The tag index.</summary>
    public const string Tags = "akka/event-tags/";

    /// <summary>The index of all events.</summary>
    public const string Order = "akka/event-order/";

    /// <summary>A key for each persistence id that was imported from another journal.</summary>
    public const string Imports = "akka/imports/";

    /// <summary>Snapshots, or their descriptions.</summary>
    public const string Snapshots = "akka/snapshots/";

    /// <summary>Parts of snapshots that are too large for one request.</summary>
    public const string SnapshotParts = "akka/snapshot-parts/";

    /// <summary>A key for each persistence id that has ever had an event.</summary>
    public const string Ids = "akka/persistence-ids/";

    /// <summary>A key for each persistence id, which every new writer changes.</summary>
    public const string Writers = "akka/writers/";

    /// <summary>The key whose revision numbers the sections of the tag index.</summary>
    public const string Section = "akka/tag-section/";

    /// <summary>The offsets, owners and failures of projections.</summary>
    public const string Projections = "akka/projections/";

    /// <summary>The keys that the handlers of projections write.</summary>
    public const string ReadModels = "akka/read-models/";

    /// <summary>The deletions that wait for a projection.</summary>
    public const string Held = "akka/held-events/";

    /// <summary>The events that projections have skipped.</summary>
    public const string Skipped = "akka/skipped-events/";

    /// <summary>A key for each tag of which an event was removed.</summary>
    public const string DeletedTags = "akka/deleted-tags/";

    /// <summary>Returns the account that a key's bytes belong to.</summary>
    public static SpaceAccount AccountOf(ReadOnlySpan<byte> key)
    {
        if (key.Length == 0 || key[0] != (byte)'a' || !key.StartsWith("akka/"u8))
        {
            return SpaceAccount.Store;
        }

        var rest = key[5..];
        if (rest.StartsWith("event"u8))
        {
            return SpaceAccount.Events;
        }

        return rest.StartsWith("snapshot"u8) ? SpaceAccount.Snapshots : SpaceAccount.Store;
    }
}

/// <summary>The quota that a key's bytes count against.</summary>
internal enum SpaceAccount
{
    /// <summary>The store's quota. Exceeding it raises an alarm.</summary>
    Store,

    /// <summary>The quota of persisted events.</summary>
    Events,

    /// <summary>The quota of persisted events plus a margin, so that an actor can still save a snapshot and then delete events.</summary>
    Snapshots,
}
