using System.Runtime.InteropServices;
using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>The result of a keep-alive.</summary>
public enum Renewal
{
    /// <summary>The lease lives for its full TTL from now.</summary>
    Renewed,

    /// <summary>There is no such lease: the client is told TTL 0.</summary>
    Gone,

    /// <summary>The deadline has passed and the revocation is not applied yet: ask again when it is, or when the leader changes.</summary>
    Expiring,

    /// <summary>This member does not lead, so it keeps no deadlines.</summary>
    NotPrimary,

    /// <summary>The log has a checkpoint of the remaining TTL: replicate 0 first, then renew again.</summary>
    ClearCheckpoint,
}

/// <summary>The deadlines of all leases, kept by the leader; empty on every other member.</summary>
/// <remarks>
/// It is not thread-safe and has no clock: callers pass in the time, from one monotonic clock. A lease is never reported as expired before its deadline. An
/// expired lease stays here until <see cref="Forget"/> confirms that its revocation was applied, and is reported again after <see cref="RetryAfter"/> if that
/// does not happen.
/// <code>
///  t=0    Promote([7: 60 s], election timeout 1 s)   7 due at 61
///  t=40   Renew(7) -> Renewed, 60                    7 due at 100
///  t=100  PopExpired -> [7]                          7 reported, due again at 103; Renew(7) -> Expiring
///  t=100.2 Forget(7)                                 gone; Renew(7) -> Gone
/// </code>
/// Source: docs/reference/semantics/lease.md §4 to §8.
/// </remarks>
public sealed class Lessor(LessorLimits limits)
{
    private readonly Dictionary<LeaseId, Entry> _entries = [];
    private readonly LeaseHeap _expiries = new();
    private readonly LeaseHeap _checkpoints = new();
    private readonly Dictionary<LeaseId, int> _holds = [];     // the number of waiting renewals; it outlasts a demotion, as they do

    /// <summary>The time after which an expired lease that has not been revoked is reported again.</summary>
    public static TimeSpan RetryAfter { get; } = TimeSpan.FromSeconds(3);

    /// <summary>The number of leases at which a promotion starts to spread the expiries.</summary>
    public const int PileUpLeases = 1000;

    /// <summary>The maximum number of leases that expire in one second after such a promotion.</summary>
    public const int PileUpPerSecond = 750;

    /// <summary>Whether this member keeps the deadlines.</summary>
    public bool IsPrimary { get; private set; }

    /// <summary>Leases with a deadline; 0 unless primary.</summary>
    public int Count => _entries.Count;

    /// <summary>Number of keep-alives that renewed a lease on this member.</summary>
    public long Renewed { get; private set; }

    /// <summary>Number of leases that expired on this member and were revoked.</summary>
    public long Expired { get; private set; }

    /// <summary>The next time at which a lease expires or a checkpoint is due; <see cref="MonotonicTime.Never"/> when there is none. O(1).</summary>
    public MonotonicTime NextDeadline
    {
        get
        {
            _expiries.TryPeek(out _, out var expiry);
            _checkpoints.TryPeek(out _, out var checkpoint);
            return expiry < checkpoint ? expiry : checkpoint;
        }
    }

    /// <summary>
    /// Starts keeping deadlines. Each lease gets its checkpointed remainder or else its full TTL, plus an election timeout, during
    /// which its holder may have been unable to renew it. Leases in the punctual set get no such extension.
    /// </summary>
    /// <remarks>From <see cref="PileUpLeases"/> leases on, deadlines are moved later, never earlier and never past one another, until
    /// any second holds at most <see cref="PileUpPerSecond"/>. O(n log n).</remarks>
    public void Promote(MonotonicTime now, TimeSpan electionTimeout, LeaseView leases, IReadOnlySet<LeaseId>? punctual = null)
    {
        ArgumentNullException.ThrowIfNull(leases);
        Demote();
        IsPrimary = true;
        var ordered = leases.InOrder();
        var expiries = new MonotonicTime[ordered.Length];
        for (var i = 0; i < ordered.Length; i++)
        {
            var left = ordered[i].RemainingSeconds > 0 ? ordered[i].RemainingSeconds : ordered[i].TtlSeconds;
            expiries[i] = now.Plus(TimeSpan.FromSeconds(left)).Plus(punctual?.Contains(ordered[i].Id) is true ? TimeSpan.Zero : electionTimeout);
        }

        Array.Sort(expiries, ordered);                     // the same leases lead to the same order on every member
        var second = TimeSpan.FromSeconds(1);
        for (var i = 0; i < ordered.Length; i++)
        {
            if (ordered.Length >= PileUpLeases && i >= PileUpPerSecond)
            {
                var earliest = expiries[i - PileUpPerSecond].Plus(second);
                expiries[i] = expiries[i] < earliest ? earliest : expiries[i];
            }

            Add(now, ordered[i], expiries[i]);
        }
    }

    /// <summary>Stops keeping deadlines and forgets them all.</summary>
    public void Demote()
    {
        IsPrimary = false;
        _entries.Clear();
        _entries.TrimExcess();
        _expiries.Clear();
        _checkpoints.Clear();
    }

    /// <summary>Starts the TTL of a granted lease. Does nothing unless primary, nor for a lease that has a deadline already.</summary>
    public void Grant(LeaseId lease, long ttlSeconds, MonotonicTime now)
    {
        if (IsPrimary && !_entries.ContainsKey(lease))
        {
            Add(now, new LeaseInfo(lease, ttlSeconds, 0), now.Plus(TimeSpan.FromSeconds(ttlSeconds)));
        }
    }

    /// <summary>Renews a lease for its full TTL from <paramref name="now"/>. O(log n), allocates nothing.</summary>
    /// <param name="ttlSeconds">The TTL granted, with <see cref="Renewal.Renewed"/> only; 0 otherwise.</param>
    public Renewal Renew(LeaseId lease, MonotonicTime now, out long ttlSeconds)
    {
        ttlSeconds = 0;
        if (!IsPrimary)
        {
            return Renewal.NotPrimary;
        }

        ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, lease);
        if (System.Runtime.CompilerServices.Unsafe.IsNullRef(ref entry))
        {
            return Renewal.Gone;
        }

        if (HasExpired(lease, entry, now))
        {
            return Renewal.Expiring;
        }

        if (entry.Checkpointed)
        {
            return Renewal.ClearCheckpoint;
        }

        ttlSeconds = entry.TtlSeconds;
        Restart(ref entry, now);
        Renewed++;
        return Renewal.Renewed;
    }

    /// <summary>Keeps a lease from expiring while a renewal waits, also one that is not granted here yet. A later expiry is always safe.</summary>
    /// <returns>False if it has expired already. Otherwise <see cref="Release"/> must follow.</returns>
    internal bool TryHold(LeaseId lease, MonotonicTime now)
    {
        if (_entries.TryGetValue(lease, out var entry) && HasExpired(lease, entry, now))
        {
            return false;
        }

        CollectionsMarshal.GetValueRefOrAddDefault(_holds, lease, out _)++;
        return true;
    }

    /// <summary>Ends a hold. The TTL starts again also if the renewal has failed, so that the client has time to repeat it.</summary>
    internal void Release(LeaseId lease, MonotonicTime now)
    {
        TryRestartHeld(lease, now);
        if (--_holds[lease] == 0)
        {
            _holds.Remove(lease);
        }
    }

    /// <summary>Removes the deadline of a revoked lease. Unknown leases are ignored.</summary>
    public void Forget(LeaseId lease)
    {
        if (_entries.Remove(lease, out var entry))
        {
            Expired += entry.HandedOver ? 1 : 0;
            _expiries.Remove(entry.ExpiryHandle);
            if (entry.CheckpointHandle >= 0)
            {
                _checkpoints.Remove(entry.CheckpointHandle);
            }
        }
    }

    /// <summary>Records that a checkpoint of the remaining TTL was applied; 0 clears it. Unknown leases are ignored.</summary>
    public void Checkpointed(LeaseId lease, long remainingSeconds)
    {
        ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, lease);
        if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(ref entry))
        {
            entry.Checkpointed = remainingSeconds > 0;
        }
    }

    /// <summary>
    /// Returns the leases whose deadline is at or before <paramref name="now"/>, and those that were returned <see cref="RetryAfter"/> ago and have not been
    /// revoked.
    /// </summary>
    /// <returns>The number written; call again while it equals <c>expired.Length</c>. O(log n) for each lease.</returns>
    public int PopExpired(MonotonicTime now, Span<LeaseId> expired)
    {
        var count = 0;
        while (count < expired.Length && _expiries.TryPeek(out var lease, out var due) && due <= now)
        {
            if (TryRestartHeld(lease, now))
            {
                continue;
            }

            expired[count++] = lease;
            HandOver(lease, now.Plus(RetryAfter));
        }

        return count;
    }

    /// <summary>Schedules a lease whose revocation failed to be reported again at <paramref name="retryAt"/>, if it still exists.</summary>
    public void Retry(LeaseId lease, MonotonicTime retryAt) => HandOver(lease, retryAt);

    /// <summary>Returns the leases whose remaining TTL is due to be checkpointed, rounded up to seconds. Each is due again one interval later.</summary>
    /// <returns>The number written; call again while it equals <c>due.Length</c>. Always 0 while checkpoints are off.</returns>
    public int PopCheckpoints(MonotonicTime now, Span<LeaseInfo> due)
    {
        var count = 0;
        while (count < due.Length && _checkpoints.TryPeek(out var lease, out var at) && at <= now)
        {
            ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, lease);
            var left = entry.Expiry.Since(now);
            if (!entry.HandedOver && left > TimeSpan.Zero)
            {
                var seconds = (left.Ticks + TimeSpan.TicksPerSecond - 1) / TimeSpan.TicksPerSecond;
                due[count++] = new LeaseInfo(lease, entry.TtlSeconds, Math.Min(seconds, entry.TtlSeconds));
            }

            _checkpoints.Update(entry.CheckpointHandle, now.Plus(limits.CheckpointInterval));
        }

        return count;
    }

    /// <summary>
    /// Returns the remaining time of a lease: zero or negative when it has expired and is not revoked yet. False when it is
    /// unknown, or this member is not primary. O(1).
    /// </summary>
    public bool TryRemaining(LeaseId lease, MonotonicTime now, out TimeSpan remaining, out long ttlSeconds)
    {
        var found = _entries.TryGetValue(lease, out var entry);
        remaining = found ? entry.Expiry.Since(now) : TimeSpan.Zero;
        ttlSeconds = found ? entry.TtlSeconds : 0;
        return found;
    }

    /// <summary>Copies the deadlines of all leases, in no order. O(n).</summary>
    public (MonotonicTime Expiry, long Lease)[] CopyExpiries()
    {
        var expiries = new (MonotonicTime Expiry, long Lease)[_entries.Count];
        var i = 0;
        foreach (var (lease, entry) in _entries)
        {
            expiries[i++] = (entry.Expiry, lease.Value);
        }

        return expiries;
    }

    private bool HasExpired(LeaseId lease, in Entry entry, MonotonicTime now) => entry.HandedOver || (entry.Expiry <= now && !_holds.ContainsKey(lease));

    private bool TryRestartHeld(LeaseId lease, MonotonicTime now)
    {
        ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, lease);
        if (System.Runtime.CompilerServices.Unsafe.IsNullRef(ref entry) || entry.HandedOver || entry.TtlSeconds <= 0 || !_holds.ContainsKey(lease))
        {
            return false;
        }

        Restart(ref entry, now);
        return true;
    }

    private void Restart(ref Entry entry, MonotonicTime now)
    {
        entry.Expiry = now.Plus(TimeSpan.FromSeconds(entry.TtlSeconds));
        _expiries.Update(entry.ExpiryHandle, entry.Expiry);
    }

    private void Add(MonotonicTime now, LeaseInfo lease, MonotonicTime expiry)
    {
        var checkpointing = limits.CheckpointInterval > TimeSpan.Zero && TimeSpan.FromSeconds(lease.TtlSeconds) > limits.CheckpointInterval;
        _entries[lease.Id] = new Entry
        {
            TtlSeconds = lease.TtlSeconds,
            Expiry = expiry,
            ExpiryHandle = _expiries.Add(lease.Id, expiry),
            CheckpointHandle = checkpointing ? _checkpoints.Add(lease.Id, now.Plus(limits.CheckpointInterval)) : -1,
            Checkpointed = lease.RemainingSeconds > 0,
        };
    }

    private void HandOver(LeaseId lease, MonotonicTime again)
    {
        ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, lease);
        if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(ref entry))
        {
            entry.HandedOver = true;
            _expiries.Update(entry.ExpiryHandle, again);
        }
    }

    private struct Entry
    {
        public long TtlSeconds;
        public MonotonicTime Expiry;
        public int ExpiryHandle;
        public int CheckpointHandle;
        public bool HandedOver;
        public bool Checkpointed;
    }
}
