using System.Globalization;
using System.Numerics;
using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples;

/// <summary>
/// Counts the changes of each key under <c>stock/</c> in <c>count/KEY</c>, each exactly once. It is a cluster singleton that runs on the leader.
/// </summary>
/// <remarks>
/// The counts and the position change in one transaction, which succeeds only if no other instance has moved the position. <see cref="ShardedChangeCounter"/>
/// spreads the same work over all members.
/// </remarks>
[RunsOnLeader]
public sealed class ChangeCounter : ReceiveActor
{
    private static readonly KeyRange _stock = KeyRange.Prefix("stock/");

    private readonly KvContext _kv;
    private readonly string _position;
    private long _positionChanged;                             // the position key's revision as this actor last saw it

    /// <summary>Counts the changes of all keys.</summary>
    public ChangeCounter(KvContext kv)
        : this(kv, 0, 1)
    {
    }

    /// <summary>Counts the changes of the keys of one shard. It reads the shard's position and resumes from there.</summary>
    public ChangeCounter(KvContext kv, int shard, int shards)
    {
        (_kv, _position) = (kv, $"count-position/{shard}");
        Receive<KvState>(state =>
        {
            var position = state.Get(_position);
            _positionChanged = position?.ModRevision ?? 0;
            kv.Subscribe(Self, _stock, from: Number(position) + 1);
        });
        ReceiveAsync<KvChanges>(changes => CountAsync(changes.Revision, changes.Items.Select(static change => change.Key)));
        // Compacted changes count as one change for each key that still exists.
        ReceiveAsync<KvCompacted>(gap =>
            CountAsync(gap.State.Revision, gap.State.Range(_stock).Where(entry => entry.ModRevision >= gap.From).Select(static entry => entry.Key)));
        Receive<Status.Failure>(static failed => throw failed.Cause);
        kv.ReadAsync().PipeTo(Self);

        async Task CountAsync(long revision, IEnumerable<KvBytes> changed)
        {
            var own = changed.Where(key => ShardOf(key, shards) == shard).ToList();
            if (own.Count > 0)
            {
                await AddAsync(revision, own);
            }
        }
    }

    private async Task AddAsync(long revision, List<KvBytes> changed)
    {
        var (txn, state) = (new KvTxn().IfUnchanged(_position, _positionChanged).Put(_position, Text(revision)), _kv.State);
        foreach (var key in changed.GroupBy(static key => $"count/{key.ToString()["stock/".Length..]}"))
        {
            txn.Put(key.Key, Text(Number(state.Get(key.Key)) + key.Count()));
        }

        var done = await _kv.CommitAsync(txn);
        _positionChanged = done.Succeeded ? done.Revision : throw new InvalidOperationException("another member is also counting");
    }

    /// <summary>The shard of a key, the same on every member: <see cref="KvBytes.GetHashCode"/> differs between processes.</summary>
    private static int ShardOf(KvBytes key, int shards)
    {
        var hash = 0u;
        foreach (var part in key.Span)
        {
            hash = BitOperations.Crc32C(hash, part);
        }

        return (int)(hash % (uint)shards);
    }

    private static long Number(KvEntry? entry) => entry is { } found ? long.Parse(found.Value.ToString(), CultureInfo.InvariantCulture) : 0;

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
