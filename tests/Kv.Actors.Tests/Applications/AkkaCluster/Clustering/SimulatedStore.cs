using System.Text;
using Kv.Actors.Clustering;
using Kv.Actors.Model;

namespace Kv.Actors.Tests.Clustering;

/// <summary>The store of a <see cref="SimulatedCluster"/>: keys, leases and conditional writes. Leases expire only while it has a leader.</summary>
internal sealed class SimulatedStore(SimulatedCluster cluster)
{
    private readonly List<ClusterView> _history = [ClusterView.None];
    private Dictionary<string, ClusterKey> _keys = [];
    private Dictionary<long, (long Ttl, long Expiry)> _leases = [];
    private long _revision = 1;
    private long _nextLease;
    private long _downUntil;

    public bool HasLeader => cluster.Now >= _downUntil;

    /// <summary>Whether the NOSPACE alarm is active, which refuses grants and puts.</summary>
    public bool IsFull { get; set; }

    public SkippedRevisions Skipped { get; private set; } = SkippedRevisions.None;

    public ClusterView Current => _history[^1];

    /// <summary>The state of a node's local copy, which is some revisions behind.</summary>
    public ClusterView Behind(int revisions) => _history[Math.Max(0, _history.Count - 1 - revisions)];

    /// <summary>Takes the leader away for some time. The next leader gives every lease its whole TTL.</summary>
    public void Stop(long milliseconds)
    {
        cluster.Note($"the store has no leader for {milliseconds} ms");
        _downUntil = Math.Max(_downUntil, cluster.Now + milliseconds);
        _leases = _leases.ToDictionary(static lease => lease.Key, lease => (lease.Value.Ttl, _downUntil + lease.Value.Ttl));
    }

    /// <summary>Takes a backup, and returns the action that restores it.</summary>
    /// <param name="bump">How much the restore adds to the revision.</param>
    public Action Back(long bump)
    {
        var (keys, leases, revision) = (_keys.ToDictionary(), _leases.ToDictionary(), _revision);
        return () =>
        {
            (_keys, _leases, _revision) = (keys, leases, revision + bump);
            Skipped = Skipped.With(new RevisionJump(revision, _revision), 0);
            _history.Clear();
            Publish();
            cluster.Note("the store is restored");
            Stop(5_000);
        };
    }

    public void ExpireLeases()
    {
        foreach (var lease in HasLeader ? _leases.Where(lease => lease.Value.Expiry <= cluster.Now).ToList() : [])
        {
            Revoke(lease.Key);
        }
    }

    public long Grant(TimeSpan ttl)
    {
        _leases[++_nextLease] = ((long)ttl.TotalMilliseconds, cluster.Now + (long)ttl.TotalMilliseconds);
        return _nextLease;
    }

    /// <summary>Returns the TTL in seconds; 0 if the lease has ended.</summary>
    public long Renew(long id)
    {
        if (!_leases.TryGetValue(id, out var lease))
        {
            return 0;
        }

        _leases[id] = (lease.Ttl, cluster.Now + lease.Ttl);
        return lease.Ttl / 1000;
    }

    public bool Revoke(long lease)
    {
        var gone = _keys.Values.Where(key => key.Node?.Lease == lease).ToList();
        foreach (var key in gone)
        {
            _keys.Remove(key.Name);
            cluster.Note($"{key.Name} is gone");
        }

        if (gone.Count > 0)
        {
            Publish();
        }

        return _leases.Remove(lease);
    }

    /// <summary>Applies a node's write, and returns its revision; 0 if a condition does not hold.</summary>
    public long Write(ClusterWrite write, SimulatedNode writer)
    {
        var isChecked = cluster.Bug switch
        {
            PlantedBug.UnconditionalEviction => write.Delete is null,
            PlantedBug.UnconditionalResume => write.Puts is not [{ Created: > 0 }, _],
            _ => true,
        };
        if (write.Puts.Any(node => !_leases.ContainsKey(node.Lease))
            || _keys.Values.Any(key => key.Modified > write.NoneAfter)
            || (isChecked && write.Unchanged.Any(node => _keys.GetValueOrDefault(node.Key).Modified != node.Modified)))
        {
            return 0;
        }

        if (write is { Puts: [], Delete: null })
        {
            return _revision;
        }

        foreach (var node in write.Puts)
        {
            if (node.IsEvicted)
            {
                cluster.Checks.AskedToLeave(node);
            }

            Put(node.Key, node.ToJson(), node.Lease);
        }

        if (write.Delete is { } deleted && Current[deleted.Address] is { } evicted)
        {
            cluster.Note($"{writer.Index} evicts {evicted.Address}");
            cluster.Checks.Evicted(evicted, writer);
            _keys.Remove(evicted.Key);
        }

        Publish();
        return _revision;
    }

    /// <summary>Overwrites a key, as a careless user would.</summary>
    public void Spoil(string key)
    {
        Put(key, "garbage"u8.ToArray(), lease: 0);
        Publish();
    }

    private void Put(string key, byte[] value, long lease) =>
        _keys[key] = ClusterKey.Parse(Encoding.UTF8.GetBytes(key), value, _keys.GetValueOrDefault(key).Node?.Created ?? _revision + 1, _revision + 1, lease);

    private void Publish() => _history.Add(ClusterView.Of(++_revision, _keys.Values));
}
