using Kv.Actors.Raft;

namespace Kv.Actors.Snapshots;

/// <summary>Tracks the checkpoint that a start begins with, and the events and snapshots that are obsolete.</summary>
/// <remarks>
/// Two checkpoints are kept, and every event since the older of them: should the newer file be found damaged, the older one still serves.
/// <code>
///  start   Begin(checkpoint)  Replayed(event) …  Require(last event)      a log with a hole is refused
///  run     Saving(state)  →  Saved(number): what may go now
/// </code>
/// Numbers are the journal's: those of Akka's events and snapshots, not Raft's indexes.
/// </remarks>
internal sealed class CheckpointTracker
{
    private long _replayedTo;              // while recovering: the last event that was, or that a checkpoint holds
    private long _newest;                  // the number of the newest checkpoint, and Raft's index of it
    private ulong _newestIndex;

    /// <summary>The checkpoint that is being written, or was last.</summary>
    public SnapshotMeta Meta { get; private set; } = SnapshotMeta.Empty;

    /// <summary>Records the checkpoint that recovery begins with.</summary>
    /// <param name="sequenceNr">The last event in it.</param>
    /// <param name="meta">The state in it.</param>
    public void Begin(long sequenceNr, SnapshotMeta meta)
    {
        _newest = _replayedTo = sequenceNr;
        _newestIndex = meta.Index;
        Meta = meta;
    }

    /// <summary>Records the next event of a recovery.</summary>
    /// <exception cref="InvalidDataException">Those before it are gone.</exception>
    public void Replayed(long sequenceNr)
    {
        Require(sequenceNr - 1);
        _replayedTo = Math.Max(_replayedTo, sequenceNr);
    }

    /// <summary>Refuses a log with a hole: a missing term or vote must not count as one that never was.</summary>
    /// <exception cref="InvalidDataException">Events between what was recovered and <paramref name="sequenceNr"/> are gone.</exception>
    public void Require(long sequenceNr)
    {
        if (sequenceNr > _replayedTo)
        {
            throw new InvalidDataException(
                $"events {_replayedTo + 1} to {sequenceNr} of the log are gone, and no checkpoint that can be read holds them: this member has lost data; "
                    + "remove it and add it anew");
        }
    }

    /// <summary>Records that a checkpoint of a state is being written.</summary>
    public void Saving(SnapshotMeta meta) => Meta = meta;

    /// <summary>Records that the checkpoint is durable and returns what it makes obsolete.</summary>
    /// <param name="sequenceNr">The last event in it.</param>
    /// <returns>What no start needs from here on.</returns>
    public Obsolete Saved(long sequenceNr)
    {
        if (sequenceNr == _newest)
        {
            return default;                    // it replaced the newest checkpoint; the fallback is unchanged
        }

        var obsolete = new Obsolete(_newest, _newestIndex);
        (_newest, _newestIndex) = (sequenceNr, Meta.Index);
        return obsolete;
    }

    /// <summary>The events and snapshots that the older of the two newest checkpoints has made obsolete.</summary>
    /// <param name="EventsUpTo">Events of the journal up to that number; 0 for none.</param>
    /// <param name="SnapshotsUpTo">Snapshots that leaders sent, up to that index; 0 for none.</param>
    public readonly record struct Obsolete(long EventsUpTo, ulong SnapshotsUpTo);
}
