using System.Collections.Concurrent;
using System.Collections.Immutable;
using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>The replicated facts about leases: their ids, TTLs and attached keys. Deadlines are kept by <see cref="Lessor"/>, on the leader alone.</summary>
/// <remarks>
/// One writer, the apply loop. Any thread may call <see cref="Contains"/>, <see cref="TryGet"/>, <see cref="KeysOf"/>, <see cref="AllKeys"/> and
/// <see cref="Count"/>, which show the latest applied state and never make the writer wait, and may use a <see cref="LeaseView"/> for as long as it likes.
/// A lease with no key or one key, nearly all of them, costs about 130 bytes and the key is the store's own array.
/// <code>
///  grant 7 TTL 60      7 -> (60 s, no keys)
///  put a lease 7       7 -> (60 s, a)
///  put b lease 7       7 -> (60 s, {a, b})
///  delete a            7 -> (60 s, {b})
///  revoke 7            answers [b], for the caller to delete in one revision; 7 is gone
/// </code>
/// Source: docs/reference/semantics/lease.md §1 to §3.
/// </remarks>
public sealed class LeaseTable : ILeaseAttachments
{
    private readonly ConcurrentDictionary<long, Entry> _leases = new(concurrencyLevel: 1, capacity: 31);
    private readonly CopyOnWriteLeases _pages = new();
    private volatile ImmutableHashSet<long> _inherited = [];   // apart from the entries, because it is nearly always empty

    /// <summary>Leases that exist. O(1).</summary>
    public int Count => _pages.Count;

    /// <summary>Adds a lease. The id 0 must have been replaced by a generated one before the request was proposed.</summary>
    /// <param name="lease">Any id but 0; negative ones are fine.</param>
    /// <param name="ttlSeconds">
    /// The proposed TTL. The member that received the request has already raised it to its own minimum (<see cref="LessorLimits.MinimumTtlSeconds"/>), which
    /// may differ from this member's. A value below 1 counts as 1.
    /// </param>
    /// <param name="grantedSeconds">The TTL in force; 0 when refused.</param>
    /// <returns><see cref="KvError.None"/>, <see cref="KvError.LeaseTTLTooLarge"/>, <see cref="KvError.LeaseExist"/>, or
    /// <see cref="KvError.LeaseNotFound"/> for the id 0.</returns>
    public KvError Grant(LeaseId lease, long ttlSeconds, out long grantedSeconds)
    {
        grantedSeconds = 0;
        if (lease.IsNone)
        {
            return KvError.LeaseNotFound;
        }

        if (ttlSeconds > Limits.MaxLeaseTtlSeconds)
        {
            return KvError.LeaseTTLTooLarge;
        }

        if (_leases.ContainsKey(lease.Value))
        {
            return KvError.LeaseExist;
        }

        grantedSeconds = Math.Max(ttlSeconds, 1);
        Add(new LeaseInfo(lease, grantedSeconds, RemainingSeconds: 0));
        return KvError.None;
    }

    /// <summary>Adds a lease as a checkpoint holds it; keys follow by <see cref="Attach"/>.</summary>
    /// <exception cref="InvalidDataException">The id is 0, or already exists because the checkpoint lists it twice.</exception>
    public void Load(LeaseInfo lease)
    {
        if (lease.Id.IsNone || _leases.ContainsKey(lease.Id.Value))
        {
            throw new InvalidDataException($"lease {lease.Id}: the id is invalid or listed twice");
        }

        Add(lease);
    }

    /// <summary>Removes a lease.</summary>
    /// <param name="keys">The keys attached to it in ascending order, which the caller deletes in one revision.</param>
    /// <returns><see cref="KvError.None"/> or <see cref="KvError.LeaseNotFound"/>.</returns>
    public KvError Revoke(LeaseId lease, out IReadOnlyList<byte[]> keys)
    {
        keys = [];
        if (!_leases.TryRemove(lease.Value, out var entry))
        {
            return KvError.LeaseNotFound;
        }

        keys = entry.Keys;
        _inherited = _inherited.Remove(lease.Value);
        var moved = _pages.RemoveAt(entry.Slot);
        if (!moved.IsNone)
        {
            _leases[moved.Value].Slot = entry.Slot;
        }

        return KvError.None;
    }

    /// <summary>Records the remaining TTL of a lease as the leader measured it; 0 clears the record. Unknown leases are ignored.</summary>
    /// <returns>Whether the lease exists.</returns>
    public bool Checkpoint(LeaseId lease, long remainingSeconds)
    {
        if (!_leases.TryGetValue(lease.Value, out var entry))
        {
            return false;
        }

        var info = _pages[entry.Slot];
        if (info.RemainingSeconds != remainingSeconds)
        {
            _pages[entry.Slot] = info with { RemainingSeconds = remainingSeconds };
        }

        return true;
    }

    /// <inheritdoc/>
    public bool Contains(LeaseId lease) => _leases.ContainsKey(lease.Value);

    /// <inheritdoc/>
    public void Attach(LeaseId lease, byte[] key)
    {
        if (!_leases.TryGetValue(lease.Value, out var entry))
        {
            throw new InvalidOperationException($"lease {lease} does not exist: a key was put on it without a check");
        }

        entry.Attach(key);
    }

    /// <inheritdoc/>
    public void Detach(LeaseId lease, byte[] key)
    {
        if (_leases.TryGetValue(lease.Value, out var entry))
        {
            entry.Detach(key);
        }
    }

    /// <summary>The TTL in force, in seconds; false when the lease does not exist. O(1).</summary>
    public bool TryGet(LeaseId lease, out long ttlSeconds)
    {
        var found = _leases.TryGetValue(lease.Value, out var entry);
        ttlSeconds = found ? entry!.TtlSeconds : 0;
        return found;
    }

    /// <summary>The keys attached to a lease at this moment, in ascending order; empty when it has none or does not exist. O(1), and never changes.</summary>
    public IReadOnlyList<byte[]> KeysOf(LeaseId lease) => _leases.TryGetValue(lease.Value, out var entry) ? entry.Keys : [];

    /// <summary>The keys of each lease, as <see cref="KeysOf"/> returns them, in no particular order.</summary>
    public IEnumerable<IReadOnlyList<byte[]>> AllKeys => _leases.Select(static lease => lease.Value.Keys);

    /// <summary>Takes an immutable view of every lease, for a published root. O(n / 1024); later changes copy at most 2 KiB each.</summary>
    public LeaseView View() => _pages.Freeze();

    /// <summary>Returns a lease's <see cref="LeaseInfo.Owner"/>; 0 for an unknown lease. Any thread may call it.</summary>
    internal int OwnerOf(LeaseId lease) => _leases.TryGetValue(lease.Value, out var entry) ? entry.Owner : 0;

    /// <summary>Sets the owner of a lease that exists.</summary>
    internal void SetOwner(LeaseId lease, int owner)
    {
        var entry = _leases[lease.Value];
        entry.Owner = owner;
        _pages[entry.Slot] = _pages[entry.Slot] with { Owner = owner };
    }

    /// <summary>Returns a lease's <see cref="LeaseInfo.IsInherited"/>. Any thread may call it.</summary>
    internal bool IsInherited(LeaseId lease) => _inherited.Contains(lease.Value);

    /// <summary>Sets <see cref="LeaseInfo.IsInherited"/> for all leases.</summary>
    internal void MarkAllInherited()
    {
        for (var slot = 0; slot < _pages.Count; slot++)
        {
            _pages[slot] = _pages[slot] with { IsInherited = true };
        }

        _inherited = [.. _leases.Keys];
    }

    private void Add(LeaseInfo lease)
    {
        _inherited = lease.IsInherited ? _inherited.Add(lease.Id.Value) : _inherited;
        _leases[lease.Id.Value] = new Entry(lease.TtlSeconds) { Slot = _pages.Add(lease), Owner = lease.Owner };
    }

    /// <summary>The keys attached to one lease: none, a single key, or an immutable set. Written by one thread, read by any.</summary>
    private sealed class Entry(long ttlSeconds)
    {
        private static readonly ImmutableSortedSet<byte[]> _none = ImmutableSortedSet.Create<byte[]>(KeyComparer.Instance);
        private volatile object? _keys;

        public long TtlSeconds { get; } = ttlSeconds;

        public int Slot { get; set; }

        public int Owner { get; set; }

        public IReadOnlyList<byte[]> Keys => _keys switch
        {
            ImmutableSortedSet<byte[]> set => set,
            byte[] only => [only],
            _ => [],
        };

        public void Attach(byte[] key) => _keys = _keys switch
        {
            ImmutableSortedSet<byte[]> set => set.Add(key),
            byte[] only => only.AsSpan().SequenceEqual(key) ? only : _none.Add(only).Add(key),
            _ => key,
        };

        public void Detach(byte[] key) => _keys = _keys switch
        {
            ImmutableSortedSet<byte[]> set => set.Remove(key) is { IsEmpty: false } left ? left : null,
            byte[] only when !only.AsSpan().SequenceEqual(key) => only,
            _ => null,
        };
    }
}
