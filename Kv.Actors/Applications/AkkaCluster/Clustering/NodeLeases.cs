namespace Kv.Actors.Clustering;

/// <summary>A node's leases in the store: the short one of its heartbeat key, and the long one of its registration.</summary>
/// <remarks>A lease that may have expired is never used again. It is revoked only after the keys have moved to a new one.</remarks>
internal sealed class NodeLeases(TimeProvider clock)
{
    /// <summary>TTL of a registration. The nodes evict each other much sooner; release 0.1.0 cannot, and waits this long for leftovers of a crash.</summary>
    public static readonly TimeSpan RegistrationTtl = TimeSpan.FromHours(1);

    private const int MaxRetired = 16;

    private readonly Lock _gate = new();
    private readonly Queue<IClusterLease> _retired = new();
    private WatchedLease? _short;

    /// <summary>The short lease; null if the node needs a new one.</summary>
    public IClusterLease? Short => _short;

    /// <summary>The long lease; null if the node needs a new one.</summary>
    public IClusterLease? Registration { get; private set; }

    /// <summary>Takes a short lease that was just granted.</summary>
    public void SetShort(IClusterLease lease, TimeSpan ttl) => _short = new WatchedLease(lease, ttl * 0.9, clock);

    /// <summary>Takes a long lease that was just granted.</summary>
    public void SetRegistration(IClusterLease lease) => Registration = lease;

    /// <summary>Retires the leases that may have expired. Call it several times within the short TTL.</summary>
    public void Check()
    {
        if (Registration is { IsHeld: false } registration)
        {
            Retire(registration);
            Registration = null;
            RetireShort();
        }
        else if (_short?.Confirm() == false)
        {
            RetireShort();
        }
    }

    /// <summary>Stops using the short lease, which closes a fence that depends on it.</summary>
    public void RetireShort()
    {
        if (_short is { } lease)
        {
            lease.End();
            Retire(lease);
            _short = null;
        }
    }

    /// <summary>Revokes the retired leases. Call it when no key of the node is attached to them.</summary>
    public Task RevokeRetiredAsync()
    {
        lock (_gate)
        {
            var revoked = Task.WhenAll([.. _retired.Select(static lease => lease.DisposeAsync().AsTask())]);
            _retired.Clear();
            return revoked;
        }
    }

    /// <summary>Revokes all leases, which deletes the node's keys.</summary>
    public Task RevokeAllAsync()
    {
        RetireShort();
        if (Registration is { } registration)
        {
            Retire(registration);
            Registration = null;
        }

        return RevokeRetiredAsync();
    }

    private void Retire(IClusterLease lease)
    {
        lock (_gate)
        {
            _retired.Enqueue(lease);
            if (_retired.Count > MaxRetired)
            {
                _retired.Dequeue();                            // it has expired long ago
            }
        }
    }

    /// <summary>A lease that also ends when the wall clock jumps ahead of the monotonic clock, which stands still while a machine sleeps.</summary>
    private sealed class WatchedLease(IClusterLease lease, TimeSpan usable, TimeProvider clock) : IClusterLease
    {
        private volatile Awake _awake = new(clock.GetUtcNow(), clock.GetTimestamp());
        private volatile bool _isOver;

        public long Id => lease.Id;

        public bool IsHeld
        {
            get
            {
                if (!_isOver && (!lease.IsHeld || HasSlept(_awake)))
                {
                    _isOver = true;
                }

                return !_isOver;
            }
        }

        /// <summary>Returns <see cref="IsHeld"/>, and notes that the machine is awake.</summary>
        public bool Confirm()
        {
            var awake = new Awake(clock.GetUtcNow(), clock.GetTimestamp());
            var isHeld = IsHeld;
            _awake = awake;
            return isHeld;
        }

        public void End() => _isOver = true;

        public ValueTask DisposeAsync() => lease.DisposeAsync();

        private bool HasSlept(Awake since) =>
            clock.GetUtcNow() - since.WallTime is var passed && passed >= usable && passed - clock.GetElapsedTime(since.Timestamp) >= usable / 2;

        private sealed record Awake(DateTimeOffset WallTime, long Timestamp);
    }
}
