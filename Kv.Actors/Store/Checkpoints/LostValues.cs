using System.Collections.Immutable;
using System.Globalization;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.Snapshots;

/// <summary>Decides whether a member continues after a failed read of a value, and remembers the values that it has lost. Thread-safe.</summary>
/// <remarks>
/// <code>
///  another voter   the value                                        result
///  yes             any                                              the member stops, and is repaired from the others
///  no              superseded                                       the read fails, and the value is lost until a compaction removes it
///  no              current                                          the member stops, because the next write may depend on it
///  no              current, but the log is not completely applied   the read fails, and a later read decides
///  no              current, but the log has a damaged file          the same, because a stop would lose the writes after the damage
/// </code>
/// Nothing is stored: after a restart, the start, the scrub or a read finds the damage again.
/// </remarks>
/// <param name="published">The member's state.</param>
/// <param name="self">The member's id.</param>
/// <param name="leadsIn">Whether the member is the leader in a term. A state of that term has all entries of the log that the member started with.</param>
/// <param name="report">Logs an error.</param>
internal sealed class LostValues(PublishedState published, NodeId self, Func<ulong, bool> leadsIn, Action<string> report)
{
    private ImmutableDictionary<Revision, long> _supersededAt = ImmutableDictionary<Revision, long>.Empty;
    private ImmutableDictionary<Revision, byte[]> _current = ImmutableDictionary<Revision, byte[]>.Empty;    // keys, found while the log had a damaged file
    private ImmutableList<KeyVersion> _assumedEqual = [];
    private long _savedRevision;

    /// <summary>Whether the node only salvages a stopped member's data, so that no failed read stops it.</summary>
    public bool IsSalvage { get; init; }

    /// <summary>The damaged files of the log; null if no values are read from the log.</summary>
    public DamagedLogFiles? DamagedLog { get; init; }

    /// <summary>The versions for which <see cref="TryAssumeEqual"/> has agreed.</summary>
    public IEnumerable<KeyVersion> AssumedEqual => Volatile.Read(ref _assumedEqual).Distinct();

    /// <summary>The number of lost values that are not compacted yet.</summary>
    public int Count => Uncompacted().Count;

    /// <summary>The revision of the compaction that removes all lost values; 0 if there are none.</summary>
    public long End => Uncompacted().DefaultIfEmpty().Max();

    /// <summary>Whether a key still has a value that was found to be damaged. The next read of it may stop the member.</summary>
    public bool HasCurrent => Volatile.Read(ref _current).Any(value => published.Current.Kv.Get(value.Value)?.Revision == value.Key);

    /// <summary>Whether no other member can replace a member's data. A learner cannot admit it again, and a voter that has not started has no data.</summary>
    public static bool IsAlone(NodeId self, MemberSet members) => !members.All.Any(other => other.Id != self && !other.IsLearner && other.Name.Length > 0);

    /// <summary>Names a superseded version in a message.</summary>
    public static string NameOf(KeyVersion version) =>
        string.Create(CultureInfo.InvariantCulture, $"revision {version.ModRevision} of key {RequestText.Of(version.Key)}");

    /// <summary>Describes a failed read of a version's value.</summary>
    public static string Unreadable(KeyVersion version, IOException failure) => $"{NameOf(version)} cannot be read: {failure.Message}";

    /// <summary>Says how many values are lost and which compaction removes them; null if there are none.</summary>
    public string? Describe() => Uncompacted() is { Count: > 0 } lost
        ? string.Create(CultureInfo.InvariantCulture, $"damaged values of old revisions on this member's disk: {lost.Count}; compact to revision {lost.Max()}")
        : null;

    /// <summary>Whether the value of a record is lost, and the member continues without it.</summary>
    public bool Contains(Revision revision)
    {
        var isPostponed = Volatile.Read(ref _current).ContainsKey(revision) && DamagedLog?.Exist == true;
        var isLost = isPostponed || Volatile.Read(ref _supersededAt).ContainsKey(revision);
        return isLost && IsAlone(self, published.Current.Members);
    }

    /// <summary>Whether a state has removed or superseded a lost value since the newest checkpoint. A replay of that write may need the value.</summary>
    public bool WantsCheckpoint(MvccRoot keys)
    {
        foreach (var (_, supersededAt) in Volatile.Read(ref _supersededAt))
        {
            var isRemoved = supersededAt <= keys.FinishedCompactRevision;
            var isNewlySuperseded = supersededAt > Volatile.Read(ref _savedRevision) && supersededAt <= keys.CurrentRevision;
            if (isRemoved || isNewlySuperseded)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Records a checkpoint, and forgets the records that its state no longer has.</summary>
    public void Saved(MvccRoot keys)
    {
        Volatile.Write(ref _savedRevision, keys.CurrentRevision);
        ImmutableInterlocked.Update(
            ref _supersededAt, lost => lost.RemoveRange(lost.Where(value => value.Value <= keys.FinishedCompactRevision).Select(static value => value.Key)));
    }

    /// <summary>Reads the superseded values that are in files, to find the lost ones. It blocks on the disk.</summary>
    /// <param name="clock">Measures the time.</param>
    /// <param name="limit">The time after which the remaining values are left unread.</param>
    public void Search(TimeProvider clock, TimeSpan limit)
    {
        var started = clock.GetTimestamp();
        var keys = published.Current.Kv;
        foreach (var record in keys.Records().TakeWhile(_ => clock.GetElapsedTime(started) < limit))
        {
            if (record.InFile is not null && !record.Equals(keys.Get(record.Key)))
            {
                record.TryReadValue(out _);
            }
        }
    }

    /// <summary>Handles a failed read of a version's value.</summary>
    /// <param name="path">Its file.</param>
    /// <param name="knownSupersededAt">The revision of a write that supersedes the version, but may not be published yet.</param>
    /// <returns>The exception for the reader; null if the member has to stop.</returns>
    public LostValueException? Accept(KeyVersion version, string path, IOException failure, long? knownSupersededAt)
    {
        var root = published.Current;
        if (!IsSalvage && !IsAlone(self, root.Members))
        {
            return null;
        }

        if (IsSalvage)
        {
            return new LostValueException(Unreadable(version, failure), path, failure);
        }

        DamagedLog?.Report(path);
        if ((root.Kv.SupersededAt(version) ?? knownSupersededAt) is not { } supersededAt)
        {
            var continues = TryPostpone(version, failure) || !leadsIn(root.AppliedTerm);
            return continues ? new LostValueException(Unreadable(version, failure), path, failure) : null;
        }

        var message = string.Create(
            CultureInfo.InvariantCulture, $"{NameOf(version)} is lost; compact to revision {supersededAt} to remove it: {failure.Message}");
        var isNew = ImmutableInterlocked.TryAdd(ref _supersededAt, version.Revision, supersededAt);
        if (isNew && supersededAt > root.Kv.CompactRevision)
        {
            report($"this member continues without a superseded value: {message}");
        }

        return new LostValueException(message, path, failure);
    }

    /// <summary>Implements <see cref="ValueFile.TryAssumeEqual"/>. A member that serves must not guess, but a salvage would lose all later writes.</summary>
    public bool TryAssumeEqual(KeyVersion version)
    {
        if (IsSalvage)
        {
            ImmutableInterlocked.Update(ref _assumedEqual, assumed => assumed.Add(version));
        }

        return IsSalvage;
    }

    /// <summary>Lets checkpoints take a damaged current value along, until the log has no damaged file.</summary>
    private bool TryPostpone(KeyVersion version, IOException failure)
    {
        if (DamagedLog?.Exist != true)
        {
            return false;
        }

        if (ImmutableInterlocked.TryAdd(ref _current, version.Revision, version.Key))
        {
            report($"a current value is damaged. Overwrite or delete its key, or a later read stops this member: {Unreadable(version, failure)}");
        }

        return true;
    }

    private List<long> Uncompacted()
    {
        var compacted = published.Current.Kv.CompactRevision;
        return [.. Volatile.Read(ref _supersededAt).Values.Where(supersededAt => supersededAt > compacted)];
    }
}
