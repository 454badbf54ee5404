using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>A thread-safe <see cref="Lessor"/> with a clock, so that the gateway answers a keep-alive on its own thread, without a mailbox.</summary>
/// <remarks>
/// The lock is held for one heap update, well under a microsecond, except during a promotion and while all deadlines are copied. Only <see cref="LessorActor"/>
/// starts and stops the deadlines, and removes the leases that have expired. A lease that was just granted may not be known here yet: on
/// <see cref="Renewal.Gone"/>, ask the actor, whose mailbox holds the grant.
/// <para>The clock is read under the lock. Otherwise a delayed caller would use an older time than the caller before it, and could shorten a lease.</para>
/// </remarks>
public sealed class SynchronizedLessor
{
    private readonly Lock _gate = new();
    private readonly TimeProvider _clock;
    private readonly Lessor _lessor;
    private long _seenChanges;

    /// <param name="clock">The clock, whose monotonic timestamp is used.</param>
    /// <param name="limits">Validated.</param>
    public SynchronizedLessor(TimeProvider clock, LessorLimits limits)
    {
        ArgumentNullException.ThrowIfNull(clock);
        ArgumentNullException.ThrowIfNull(limits);
        _clock = clock;
        Limits = limits.Validate();
        _lessor = new Lessor(limits);
    }

    /// <summary>The limits it was created with.</summary>
    public LessorLimits Limits { get; }

    /// <summary>The number of lease changes processed here. A later applied change may have ended a lease that still appears to exist here.</summary>
    public long AppliedChanges
    {
        get
        {
            lock (_gate)
            {
                return _seenChanges;
            }
        }
    }

    /// <summary>Whether this member keeps the deadlines.</summary>
    public bool IsPrimary
    {
        get
        {
            lock (_gate)
            {
                return _lessor.IsPrimary;
            }
        }
    }

    /// <summary>Leases with a deadline; 0 unless primary.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _lessor.Count;
            }
        }
    }

    /// <summary>Number of keep-alives that renewed a lease on this member since the start.</summary>
    public long Renewed
    {
        get
        {
            lock (_gate)
            {
                return _lessor.Renewed;
            }
        }
    }

    /// <summary>Number of leases that expired on this member and were revoked since the start.</summary>
    public long Expired
    {
        get
        {
            lock (_gate)
            {
                return _lessor.Expired;
            }
        }
    }

    internal MonotonicTime Now => MonotonicTime.Now(_clock);

    internal MonotonicTime NextDeadline
    {
        get
        {
            lock (_gate)
            {
                return _lessor.NextDeadline;
            }
        }
    }

    /// <summary>Renews a lease, from any thread. See <see cref="Lessor.Renew"/>.</summary>
    /// <returns><see cref="Renewal.Renewed"/> is the answer. Otherwise tell the actor <see cref="LessorCommand.KeepAlive"/>.</returns>
    public Renewal Renew(LeaseId lease, out long ttlSeconds)
    {
        lock (_gate)
        {
            return _lessor.Renew(lease, Now, out ttlSeconds);
        }
    }

    /// <summary>Returns the remaining time of a lease, from any thread. See <see cref="Lessor.TryRemaining"/>.</summary>
    public bool TryRemaining(LeaseId lease, out TimeSpan remaining, out long ttlSeconds)
    {
        lock (_gate)
        {
            return _lessor.TryRemaining(lease, Now, out remaining, out ttlSeconds);
        }
    }

    /// <summary>Returns all leases by remaining time, shortest first and then by id; empty unless primary. O(n log n); the lock is held for O(n).</summary>
    public LeaseId[] InOrderOfExpiry()
    {
        (MonotonicTime Expiry, long Lease)[] expiries;
        lock (_gate)
        {
            expiries = _lessor.CopyExpiries();
        }

        Array.Sort(expiries);                              // outside the lock: keep-alives continue meanwhile
        return Array.ConvertAll(expiries, static expiry => new LeaseId(expiry.Lease));
    }

    /// <summary>Keeps leases from expiring until the result is disposed, from any thread. See <see cref="Lessor.TryHold"/>.</summary>
    internal HeldLeases Hold(IReadOnlyList<LeaseId> leases)
    {
        var held = new List<LeaseId>(leases.Count);
        lock (_gate)
        {
            var now = Now;
            for (var i = 0; i < leases.Count; i++)
            {
                if (_lessor.TryHold(leases[i], now))
                {
                    held.Add(leases[i]);
                }
            }
        }

        return new HeldLeases(this, held);
    }

    internal void Promote(TimeSpan electionTimeout, LeaseView leases, IReadOnlySet<LeaseId>? punctual = null)
    {
        lock (_gate)
        {
            _lessor.Promote(Now, electionTimeout, leases, punctual);
        }
    }

    internal void Demote()
    {
        lock (_gate)
        {
            _lessor.Demote();
        }
    }

    internal void Apply(IReadOnlyList<LeaseChange> changes, long? total = null)
    {
        lock (_gate)
        {
            var now = Now;
            for (var i = 0; i < changes.Count; i++)
            {
                var (kind, lease, seconds) = changes[i];
                switch (kind)
                {
                    case LeaseChangeKind.Granted: _lessor.Grant(lease, seconds, now); break;
                    case LeaseChangeKind.Revoked: _lessor.Forget(lease); break;
                    case LeaseChangeKind.Checkpointed: _lessor.Checkpointed(lease, seconds); break;
                    default: throw new InvalidOperationException($"lease {lease}: unknown kind of change {kind}");
                }
            }

            _seenChanges = total ?? _seenChanges;
        }
    }

    internal LeaseId[] PopExpired(int most)
    {
        var expired = new LeaseId[most];
        lock (_gate)
        {
            return expired[.._lessor.PopExpired(Now, expired)];
        }
    }

    internal LeaseInfo[] PopCheckpoints()
    {
        if (Limits.CheckpointInterval == TimeSpan.Zero)
        {
            return [];
        }

        var due = new LeaseInfo[Limits.CheckpointBatch];
        lock (_gate)
        {
            return due[.._lessor.PopCheckpoints(Now, due)];
        }
    }

    internal readonly struct HeldLeases(SynchronizedLessor owner, List<LeaseId> leases) : IDisposable
    {
        public void Dispose()
        {
            lock (owner._gate)
            {
                var now = owner.Now;
                foreach (var lease in leases)
                {
                    owner._lessor.Release(lease, now);
                }
            }
        }
    }
}
