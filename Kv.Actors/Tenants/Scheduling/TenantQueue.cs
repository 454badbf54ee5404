using Kv.Actors.Model;

namespace Kv.Actors.Tenants.Scheduling;

/// <summary>The requests of one tenant on this member. Only <see cref="FairShare"/> and its <see cref="CostMeter"/> change it.</summary>
/// <remarks>Small and large requests wait apart and alternate, so that a tenant's leader election is not stuck behind all its own lists.</remarks>
/// <param name="id">The tenant's id; 0 for the clients that belong to no tenant.</param>
internal sealed class TenantQueue(int id)
{
    private static readonly TimeSpan _smallWeight = TimeSpan.FromMicroseconds(200);

    private readonly Queue<Ticket> _small = new(), _large = new();
    private TimeSpan _smallSinceLarge;

    public int Id => id;

    public int Waiting => _small.Count + _large.Count;

    /// <summary>The weight of the requests that run.</summary>
    public TimeSpan Running { get; set; }

    /// <summary>The requests whose cost is not yet fully charged.</summary>
    public EndedRequests Ended { get; set; }

    /// <summary>The time that the tenant has used beyond its share, as of <see cref="DebtAt"/>.</summary>
    public TimeSpan Debt { get; set; }

    public MonotonicTime DebtAt { get; set; }

    /// <summary>The time until which the tenant counts as active on this member.</summary>
    public MonotonicTime ActiveUntil { get; set; }

    /// <summary>The time until which it counts as busy on this member.</summary>
    public MonotonicTime BusyUntil { get; set; }

    /// <summary>Whether it is active on any member.</summary>
    public bool IsActive { get; set; }

    /// <summary>Whether it is busy on any member.</summary>
    public bool IsBusy { get; set; }

    /// <summary>The number of other members on which it is active.</summary>
    public int ActivePeers { get; set; }

    /// <summary>The number of other members on which it is busy.</summary>
    public int BusyPeers { get; set; }

    public long Requests { get; set; }

    public long Refusals { get; set; }

    public TimeSpan Used { get; set; }

    public TimeSpan Waited { get; set; }

    private Queue<Ticket> Next => _large.Count == 0 || (_small.Count > 0 && _smallSinceLarge < FairShare.SharedWindow) ? _small : _large;

    public void Add(Ticket ticket)
    {
        var queue = ticket.Weight <= _smallWeight ? _small : _large;
        queue.Enqueue(ticket);
    }

    public Ticket? Peek() => Next.TryPeek(out var ticket) ? ticket : null;

    /// <summary>Removes the request that <see cref="Peek"/> returns.</summary>
    public void Remove()
    {
        var queue = Next;
        var ticket = queue.Dequeue();
        _smallSinceLarge = queue == _small ? _smallSinceLarge + ticket.Weight : TimeSpan.Zero;
    }
}
