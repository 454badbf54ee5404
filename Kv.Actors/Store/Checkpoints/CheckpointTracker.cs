using Kv.Actors.Raft;

namespace Kv.Actors.Snapshots;

/// <summary>Tracks the checkpoint that recovery starts from, and the events and snapshots that are obsolete.</summary>
/// <remarks>
/// Two checkpoints are kept, with every event since the older one, which is the fallback if the newer file is damaged.
/// <code>
///  start   Begin(checkpoint)  Replayed(event) …  Require(last event)      a log with a gap is refused
///  run     Saving(state)  →  Saved(number): returns the obsolete data
/// </code>
/// The numbers are the journal's sequence numbers of Akka's events and snapshots, not Raft indexes.
/// </remarks>
internal sealed class CheckpointTracker
{
    private long _replayedTo;              // during recovery: the last event that was replayed or is in the checkpoint
    private long _newest;                  // the sequence number and the Raft index of the newest checkpoint
    private ulong _newestIndex;
    private bool _hasReplacedOlder;

    /// <summary>The checkpoint that is being written, or was written last.</summary>
    public SnapshotMeta Meta { get; private set; } = SnapshotMeta.Empty;

    /// <summary>Records the checkpoint that recovery starts from.</summary>
    /// <param name="sequenceNr">The last event in it.</param>
    /// <param name="meta">The state in it.</param>
    public void Begin(long sequenceNr, SnapshotMeta meta)
    {
        _newest = _replayedTo = sequenceNr;
        _newestIndex = meta.Index;
        Meta = meta;
    }

    /// <summary>Records the next event of a recovery.</summary>
    /// <exception cref="InvalidDataException">Earlier events are missing.</exception>
    public void Replayed(long sequenceNr)
    {
        Require(sequenceNr - 1);
        _replayedTo = Math.Max(_replayedTo, sequenceNr);
    }

    /// <summary>Refuses a log with a gap, because a lost term or vote must not be treated as if it had never existed.</summary>
    /// <exception cref="InvalidDataException">Events between the last recovered event and <paramref name="sequenceNr"/> are missing.</exception>
    public void Require(long sequenceNr)
    {
        if (sequenceNr > _replayedTo)
        {
            throw new InvalidDataException(
                $"events {_replayedTo + 1} to {sequenceNr} of the log are gone, and no checkpoint that can be read holds them: this member has lost data; "
                    + "remove it and add it again");
        }
    }

    /// <summary>Records that a checkpoint of a state is being written.</summary>
    public void Saving(SnapshotMeta meta) => Meta = meta;

    /// <summary>Records that the checkpoint is durable and returns what it makes obsolete.</summary>
    /// <param name="sequenceNr">The last event in it.</param>
    /// <param name="isManifest">Whether it is a manifest, which does not replace a checkpoint with the same number but makes it the fallback.</param>
    /// <returns>The data that recovery no longer needs.</returns>
    public Obsolete Saved(long sequenceNr, bool isManifest = false)
    {
        _hasReplacedOlder = false;
        if (sequenceNr == _newest && !isManifest)
        {
            return default;                    // it replaced the newest checkpoint; the fallback is unchanged
        }

        var obsolete = new Obsolete(_newest, _newestIndex);
        _newest = sequenceNr;
        _newestIndex = Meta.Index;
        return obsolete;
    }

    /// <summary>Records that a copy of the newest checkpoint has replaced the older one.</summary>
    /// <returns>The data that recovery no longer needs; null if that was returned before.</returns>
    public Obsolete? ReplacedOlder()
    {
        if (_hasReplacedOlder)
        {
            return null;
        }

        _hasReplacedOlder = true;
        return new Obsolete(_newest, _newestIndex);
    }

    /// <summary>The events and snapshots that the older of the two newest checkpoints has made obsolete.</summary>
    /// <param name="EventsUpTo">Events of the journal up to that number; 0 for none.</param>
    /// <param name="SnapshotsUpTo">Snapshots received from leaders, up to that index; 0 for none.</param>
    public readonly record struct Obsolete(long EventsUpTo, ulong SnapshotsUpTo);
}
