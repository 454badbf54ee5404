using Kv.Actors.Model;

namespace Kv.Actors.Tenants.Scheduling;

/// <summary>Divides the time in which requests run among their tenants. It has no clock and no lock.</summary>
/// <remarks>
/// <para>
/// A member works on requests in batches and in order, so the time for which one request runs says little about its cost. The time is therefore divided by
/// weight among the requests that end in one round. A round lasts until no request runs, or until a request ends that started after the round's first end.
/// </para>
/// <code>
///  a   ├────┤                 a and b end in one round, and share the time from 0 to 12 by weight:
///  b    ├─────────┤           b is not charged for its wait behind a
///  c          ├───────┤       c started after a had ended, so the next round is from 12 to 16
///      0    6     12  16
/// </code>
/// <para>The measured time of a request is charged as soon as it ends, and the rest at the end of its round.</para>
/// </remarks>
/// <param name="charge">Charges time to a tenant.</param>
internal sealed class CostMeter(Action<TenantQueue, TimeSpan, MonotonicTime> charge)
{
    /// <summary>Limit of a cost as a multiple of the weight. Beyond it, the request has only waited, such as for a disk or an election.</summary>
    private const int MaxSlowdown = 8;

    private readonly List<TenantQueue> _round = [];            // the tenants with a request that has ended in this round
    private MonotonicTime _firstEnd;
    private TimeSpan _endedWeight;
    private TimeSpan _runningWeight;
    private TimeSpan _undivided;                               // as of _countedUntil
    private MonotonicTime _countedUntil;

    public void Start(Ticket ticket, MonotonicTime now)
    {
        if (_runningWeight == TimeSpan.Zero)
        {
            _countedUntil = now;
        }

        _runningWeight += ticket.Weight;
        ticket.StartedAt = now;
    }

    public void Finish(Ticket ticket, MonotonicTime now)
    {
        if (_round.Count > 0 && ticket.StartedAt >= _firstEnd)
        {
            EndRound(now);
        }

        _runningWeight -= ticket.Weight;
        _undivided += now.Since(_countedUntil);
        _countedUntil = now;
        AddToRound(ticket, now);
        charge(ticket.Queue, ticket.Measured, now);
        if (_runningWeight == TimeSpan.Zero)
        {
            EndRound(now);
        }
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private static TimeSpan MaxCostOf(TimeSpan weight) => new(weight.Ticks * MaxSlowdown);

    private void AddToRound(Ticket ticket, MonotonicTime now)
    {
        if (_round.Count == 0)
        {
            _firstEnd = now;
        }

        var ended = ticket.Queue.Ended;
        if (ended.Weight == TimeSpan.Zero)
        {
            _round.Add(ticket.Queue);
        }

        var maxCost = Min(MaxCostOf(ticket.Weight), now.Since(ticket.StartedAt));
        ticket.Queue.Ended = new EndedRequests(ended.Weight + ticket.Weight, ended.Measured + ticket.Measured, ended.MaxCost + maxCost);
        _endedWeight += ticket.Weight;
    }

    private void EndRound(MonotonicTime now)
    {
        var slowdown = _undivided / _endedWeight;
        foreach (var queue in _round)
        {
            var ended = queue.Ended;
            var cost = Min(ended.Weight * slowdown, ended.MaxCost);
            queue.Ended = default;
            _undivided -= Min(cost, _undivided);
            if (cost > ended.Measured)
            {
                charge(queue, cost - ended.Measured, now);
            }
        }

        _undivided = Min(_undivided, MaxCostOf(_runningWeight));       // the rest belongs to the requests that still run
        _endedWeight = TimeSpan.Zero;
        _round.Clear();
    }
}
