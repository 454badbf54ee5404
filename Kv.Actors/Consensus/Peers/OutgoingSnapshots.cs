using System.Buffers.Binary;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Peers;

/// <summary>All snapshot transfers to members, and the files that they are sent from.</summary>
/// <remarks>
/// One file serves all members that need a snapshot at the same time. Files are written one at a time, so a member that needs a newer one waits. The newest
/// file is kept for a while after delivery, so that a member that lost contact can resume its transfer.
/// </remarks>
/// <param name="limits">Sizes and time-outs.</param>
/// <param name="self">This member.</param>
/// <param name="incarnation">This incarnation of its process.</param>
internal sealed class OutgoingSnapshots(PeerLimits limits, PeerMetrics metrics, NodeId self, Incarnation incarnation) : IDisposable
{
    /// <summary>Limit of the disk space that a transfer to replicas may keep from being freed.</summary>
    public const long MaxObsoleteBytes = 64 << 20;

    private static readonly TimeSpan _offerAgain = TimeSpan.FromSeconds(1);
    private readonly Dictionary<ulong, OutgoingSnapshot> _snapshots = [];
    private readonly List<ISnapshotSource> _sources = [];
    private uint _ids;
    private long _turns;
    private bool _opening;

    /// <summary>Whether there is neither a transfer nor a file.</summary>
    public bool IsIdle => _snapshots.Count == 0 && _sources.Count == 0 && !_opening;

    /// <summary>The index from which the log must be kept, so that members that are receiving a snapshot do not need a second one; 0 for none.</summary>
    /// <remarks>
    /// It includes waiting transfers, because the log grows while their checkpoint is written. A delivered file counts only until the next request, which
    /// would otherwise begin with its limit of retained bytes used up.
    /// </remarks>
    public ulong HeldIndex => _snapshots.Count > 0
        ? _snapshots.Values.Min(static snapshot => snapshot.Index)
        : _sources.Select(static source => source.Meta.Index).LastOrDefault();

    private IEnumerable<OutgoingSnapshot> Waiting => _snapshots.Values.Where(static snapshot => snapshot.Stage == OutgoingStage.Waiting);

    /// <summary>Adds Raft's request for a snapshot to a member.</summary>
    /// <returns>The transfer, which the caller offers if it is at <see cref="OutgoingStage.Sending"/>.</returns>
    public OutgoingSnapshot Want(RaftMessage.InstallSnapshot wanted, MonotonicTime now)
    {
        if (_snapshots.TryGetValue(wanted.To, out var snapshot))
        {
            if (snapshot.Source is null || snapshot.Index >= wanted.Meta.Index)
            {
                snapshot.Wanted = wanted;                      // the same leader in a later term: the current transfer is sufficient
                return snapshot;
            }

            Remove(snapshot, now);
        }

        snapshot = new OutgoingSnapshot(wanted);
        _snapshots.Add(wanted.To, snapshot);
        if (_sources.FindLast(source => snapshot.IsServedBy(source.Meta)) is { } source)
        {
            Begin(snapshot, source, now);
        }

        return snapshot;
    }

    /// <summary>Returns the id for a new file if one must be written now. The caller then calls <see cref="Add"/> or <see cref="GiveUp"/>.</summary>
    /// <param name="published">The index of the state that would be written. A leader that is still loading a snapshot has no state that is new enough.</param>
    /// <returns>An id that is unique across members and incarnations; null if that state serves no waiting transfer, or a file is still being
    /// written.</returns>
    public byte[]? TakeNextId(ulong published)
    {
        if (_opening || _sources.Exists(static source => !source.Body.IsWhole) || !Waiting.Any(snapshot => snapshot.Index <= published))
        {
            return null;
        }

        _opening = true;
        var id = new byte[20];
        BinaryPrimitives.WriteUInt64BigEndian(id, self.Value);
        BinaryPrimitives.WriteUInt64BigEndian(id.AsSpan(8), incarnation.Value);
        BinaryPrimitives.WriteUInt32BigEndian(id.AsSpan(16), ++_ids);
        return id;
    }

    /// <summary>Adds a new file.</summary>
    /// <returns>The transfers that the file serves, which the caller offers, and the failed transfers of members that were removed in the meantime.</returns>
    public IReadOnlyList<OutgoingSnapshot> Add(ISnapshotSource source, MonotonicTime now)
    {
        (_opening, source.UnusedSince) = (false, now);
        _sources.Add(source);
        var changed = Waiting.Where(snapshot => source.Meta.Index >= snapshot.Index).ToArray();
        foreach (var snapshot in changed)
        {
            if (snapshot.IsServedBy(source.Meta))
            {
                Begin(snapshot, source, now);
            }
            else
            {
                Fail(snapshot, "the member was removed", now);
            }
        }

        return changed;
    }

    /// <summary>Records that more of a file can be sent.</summary>
    public void Grow(SnapshotSource source)
    {
        var body = source.TakeGrown();
        Array.ForEach(SentFrom(source), snapshot => snapshot.Transfer!.Grow(body));
    }

    /// <summary>Takes the next chunk to send; null if no transfer has one. The transfers take turns. A length of 0 stands for the tail.</summary>
    public (OutgoingSnapshot Snapshot, long Offset, int Bytes)? TakeNextChunk()
    {
        var sending = _snapshots.Values.Where(static snapshot => snapshot.Stage == OutgoingStage.Sending);
        foreach (var snapshot in sending.OrderBy(static snapshot => snapshot.LastTurn))
        {
            if (snapshot.Transfer!.TryNext(out var offset, out var bytes))
            {
                snapshot.LastTurn = ++_turns;
                return (snapshot, offset, bytes);
            }
        }

        return null;
    }

    /// <summary>Removes a file that could not be read or written; null for one that could not be created.</summary>
    /// <returns>The transfers that failed with it.</returns>
    public IReadOnlyList<OutgoingSnapshot> GiveUp(ISnapshotSource? source, string why, MonotonicTime now)
    {
        _opening &= source is not null;
        if (source is not null && _sources.Remove(source))
        {
            source.Delete();
        }

        return FailAll(SentFrom(source), why, now);
    }

    /// <summary>Handles a member's acknowledgement.</summary>
    /// <returns>The transfer, which continues, is delivered or has failed; null if it was abandoned earlier.</returns>
    public OutgoingSnapshot? Acknowledge(PeerMessage.SnapshotAck ack, MonotonicTime now)
    {
        if (!_snapshots.TryGetValue(ack.From.Value, out var snapshot) || snapshot.Source is not { } source || !ack.Id.Span.SequenceEqual(source.Id))
        {
            return null;
        }

        switch (ack.State)
        {
            case SnapshotState.Wanted when source.HasSegments && !ack.ReadsSegments:
                Fail(snapshot, "the member runs an older release, which cannot read this cluster's data: update it", now);
                break;
            case SnapshotState.Wanted:
                snapshot.Transfer!.Acknowledge(ack.Offset, now);
                break;
            case SnapshotState.Stored:
                snapshot.Deliver(now);
                Remove(snapshot, now);
                metrics.SnapshotSendSuccesses.With(ack.From.ToString()).Add();
                metrics.SnapshotSendDuration.With(ack.From.ToString()).Record(snapshot.Took);
                break;
            default:
                Fail(snapshot, ack.Reason, now);
                break;
        }

        return snapshot;
    }

    /// <summary>Fails transfers without progress and removes files that are no longer needed.</summary>
    /// <returns>The failed transfers, and those to offer again because their members are silent. The member's response says where to resume.</returns>
    public IReadOnlyList<OutgoingSnapshot> CheckTimeouts(MonotonicTime now)
    {
        var sending = _snapshots.Values.Where(static snapshot => snapshot.Stage == OutgoingStage.Sending)
            .ToLookup(snapshot => now.Since(snapshot.Transfer!.ProgressAt) >= limits.SnapshotTimeout);
        var silent = sending[false].Where(snapshot =>
            now.Since(snapshot.Transfer!.HeardAt) >= _offerAgain && now.Since(snapshot.OfferedAt ?? now) >= _offerAgain);
        IReadOnlyList<OutgoingSnapshot> changed = [.. FailAll([.. sending[true]], $"nothing arrived for {limits.SnapshotTimeout}", now), .. silent];
        foreach (var source in _sources.FindAll(source => IsUnneeded(source, now)))
        {
            _sources.Remove(source);
            source.Delete();
        }

        return changed;
    }

    /// <summary>Removes the outdated files that only replicas are receiving. A replica keeps its segments, and gets the rest from a newer one.</summary>
    /// <returns>The transfers that failed with them.</returns>
    public IReadOnlyList<OutgoingSnapshot> GiveUpOutdated(Func<NodeId, bool> isReplica, MonotonicTime now)
    {
        var ofReplicas = _sources.Where(source => SentFrom(source) is [_, ..] sent && sent.All(snapshot => isReplica(snapshot.Member)));
        var outdated = ofReplicas.Where(static source => source.ObsoleteBytes > MaxObsoleteBytes).ToList();
        return [.. outdated.SelectMany(source => GiveUp(source, "the replica receives too slowly, and continues with a newer snapshot", now))];
    }

    /// <summary>Closes the files.</summary>
    public void Dispose() => _sources.ForEach(static source => source.Release());

    private bool IsUnneeded(ISnapshotSource source, MonotonicTime now) =>
        source.Body.IsWhole && SentFrom(source).Length == 0 && (source != _sources[^1] || now.Since(source.UnusedSince) >= limits.SnapshotTimeout);

    private OutgoingSnapshot[] SentFrom(ISnapshotSource? source) => [.. _snapshots.Values.Where(snapshot => snapshot.Source == source)];

    private void Begin(OutgoingSnapshot snapshot, ISnapshotSource source, MonotonicTime now)
    {
        snapshot.Begin(source, new SnapshotSendWindow(limits.SnapshotChunkBytes, (long)limits.SnapshotChunkBytes * limits.SnapshotWindowChunks, now));
        metrics.SnapshotSends.With(snapshot.Member.ToString()).Set(1);
    }

    private OutgoingSnapshot[] FailAll(OutgoingSnapshot[] snapshots, string why, MonotonicTime now)
    {
        Array.ForEach(snapshots, snapshot => Fail(snapshot, why, now));
        return snapshots;
    }

    private void Fail(OutgoingSnapshot snapshot, string why, MonotonicTime now)
    {
        snapshot.Fail(why);
        Remove(snapshot, now);
        metrics.SnapshotSendFailures.With(snapshot.Member.ToString()).Add();
    }

    private void Remove(OutgoingSnapshot snapshot, MonotonicTime now)
    {
        _snapshots.Remove(snapshot.Member.Value);
        if (snapshot.Source is { } source)
        {
            source.UnusedSince = now;
            metrics.SnapshotSends.With(snapshot.Member.ToString()).Set(0);
        }
    }
}
