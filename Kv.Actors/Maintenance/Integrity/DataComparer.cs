using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;
using Kv.Actors.State;

namespace Kv.Actors.Integrity;

/// <summary>Compares the keys of all members on the leader, one slice with each call. One call at a time.</summary>
internal sealed class DataComparer(int keysPerSlice, MemberHashes hashes, MemberState member, SharedServices shared)
{
    /// <summary>Number of calls to wait for unreachable members when no hash has a majority: their answers may decide it.</summary>
    private const int Patience = 60;

    private readonly KeyWalk _walk = new(keysPerSlice);
    private int _undecided;

    private StoreRoot Root => member.PublishedState.Current;

    /// <summary>Compares the next slice.</summary>
    /// <returns>The diverged members; null if there are none, or if all of them already have an alarm.</returns>
    public async Task<DataDifference?> CompareNextAsync()
    {
        // A root in a local variable would keep its keys while a peer does not answer.
        var members = Root.Members;
        var alarms = Root.Alarms;
        var self = member.Status.Self;
        var others = members.All.Where(other => other.Id != self && !alarms.Contains(other.Id, AlarmType.Corrupt)).ToList();
        var asked = others.Where(other => member.Connected.ConnectedSince(other.Id) is not null).ToList();
        if (asked.Count == 0 || await shared.Executor.Run("slice", TakeSlice, CancellationToken.None).ConfigureAwait(false) is not { } slice)
        {
            return null;
        }

        var answers = await Task.WhenAll(asked.Select(other => hashes.AskAsync(other.Id, slice))).ConfigureAwait(false);
        List<(NodeId Member, uint Hash, bool IsVoter)> compared = [(self, slice.Hash, true)];
        compared.AddRange(
            asked.Zip(answers).Where(static other => other.Second is not null)
                .Select(static other => (other.First.Id, other.Second!.Value, !other.First.IsLearner)));
        var voters = members.All.Count(static each => !each.IsLearner);
        var outvoted = CorruptionChecker.FindOutvoted([.. compared.Where(each => !members.IsReplica(each.Member))], voters);
        if (outvoted is [])                                    // only then, so that a replica cannot put the voters' data in doubt
        {
            outvoted = CorruptionChecker.FindOutvoted(compared, voters);
        }

        if (outvoted is null)
        {
            return null;                                       // too few members have answered; the next call repeats this slice
        }

        var isKnown = outvoted.All(each => alarms.Contains(each, AlarmType.Corrupt));
        if (isKnown)
        {
            _undecided = 0;
            if (_walk.Advance(slice))
            {
                shared.Metrics.KeysCompared.Set((shared.Clock.GetUtcNow() - DateTimeOffset.UnixEpoch).TotalSeconds);
            }

            return null;
        }

        if (outvoted is [{ Value: 0 }] && compared.Count <= others.Count && ++_undecided < Patience)
        {
            return null;
        }

        var other = compared.Find(each => each.Hash != slice.Hash).Member;
        return await NarrowAsync(slice, other).ConfigureAwait(false) is var (where, hash) ? new DataDifference(outvoted, where, self, other, hash) : null;
    }

    private KeySlice? TakeSlice() => Root is { Kv.IsReleased: false } root ? _walk.Take(root) : null;

    /// <summary>Bisects a slice that differs until one key is left, or the other member can no longer compute the hash.</summary>
    /// <returns>The first keys that differ, and the other member's hash of them; null if they do not differ after all.</returns>
    private async Task<(KeySlice Where, uint Hash)?> NarrowAsync(KeySlice slice, NodeId other)
    {
        uint? differing = null;
        while (true)
        {
            var half = await TakeAsync(slice.Range, Math.Max(1, slice.Keys / 2)).ConfigureAwait(false);
            if (half is null || await hashes.AskAsync(other, half).ConfigureAwait(false) is not { } hash)
            {
                return differing is { } last ? (slice, last) : null;
            }

            if (hash != half.Hash)
            {
                if (half.Keys <= 1)
                {
                    return (half, hash);
                }

                (slice, differing) = (half, hash);
            }
            else if (half.Range == slice.Range
                || await TakeAsync(new KeyRange(half.Range.End!, slice.Range.End), int.MaxValue).ConfigureAwait(false) is not { } rest)
            {
                return null;
            }
            else
            {
                (slice, differing) = (rest, null);
            }
        }

        async Task<KeySlice?> TakeAsync(KeyRange range, int maxKeys) =>
            (await shared.Executor.Run(
                "slice", () => member.PublishedState.Current.Kv.Slice(range, slice.Revision, maxKeys), CancellationToken.None).ConfigureAwait(false)).Value;
    }
}

/// <summary>The diverged members, and the first keys that differ.</summary>
/// <param name="Members">The members that differ from the majority; member 0 if there is no majority.</param>
/// <param name="Where">The keys, and this member's hash of them.</param>
/// <param name="Other">A member with another hash.</param>
/// <param name="Hash">That hash.</param>
internal sealed record DataDifference(IReadOnlyList<NodeId> Members, KeySlice Where, NodeId Self, NodeId Other, uint Hash)
{
    /// <inheritdoc/>
    public override string ToString() => string.Create(
        System.Globalization.CultureInfo.InvariantCulture,
        $"the first keys that differ are from {RequestText.Of(Where.Range.Key)} to before "
            + $"{(Where.Range.IsFromKey ? "the end" : RequestText.Of(Where.Range.End!))}, at revision {Where.Revision}: hash {Where.Hash:x8} on member {Self}, "
            + $"{Hash:x8} on member {Other}");
}
