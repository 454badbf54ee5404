namespace Kv.Testing.History;

/// <summary>Checks that a lease never expires early by its holder's clock, never reappears, and expires when it is no longer kept alive.</summary>
/// <remarks><see cref="KvModel"/> checks that a lease's keys are deleted in one revision: a partial deletion would be a revision without a write.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LeaseChecker
{
    /// <summary>Checks one lease.</summary>
    /// <param name="lease">The calls made for the lease.</param>
    /// <param name="history">All operations, to tell a client's revocation from an expiry.</param>
    /// <param name="writes">The changes of each revision.</param>
    /// <param name="clock">The time at which clients first saw each revision.</param>
    /// <param name="endedBy">The end of the run, if leases must have ended by then.</param>
    /// <param name="grace">How long a lease may outlive its TTL, since a new leader resets all TTLs.</param>
    public static IReadOnlyList<Violation> Check(
        LeaseLog lease, IReadOnlyList<Operation> history, WriteOrder writes, RevisionClock clock, Moment? endedBy = null, TimeSpan grace = default)
    {
        var found = new List<Violation>();
        var revokes = history.Where(o =>
            o.Request is KvRequest.Revoke { Expired: false } revoke && revoke.Lease == lease.Id && o.Fate != Fate.Failed).ToArray();
        var firstRevoke = revokes.Select(static o => o.Call.Order).DefaultIfEmpty(long.MaxValue).Min();
        var (end, how) = EarliestEnd(lease, revokes, writes, clock);

        foreach (var call in lease.Calls.Where(static c => c.Answer == LeaseAnswer.Alive))
        {
            // A successful keep-alive proves that the lease was alive after the call began, so the holder may rely on a full TTL from then.
            if (end.At < call.Call.At + call.Ttl && firstRevoke > end.Order)
            {
                found.Add(
                    new Violation(
                        "lease early",
                        $"lease {lease.Id:x} was gone at {end}, {how}, but {call} promised it until {(call.Call.At + call.Ttl).TotalSeconds:F3}s"));
                break;
            }
        }

        if (lease.Calls.FirstOrDefault(c => c.Answer == LeaseAnswer.Alive && c.Call.Order > end.Order) is { } revived)
        {
            found.Add(new Violation("lease revived", $"lease {lease.Id:x} was gone at {end}, {how}, but later: {revived}"));
        }

        if (endedBy is { } over
            && lease.Calls.Max(static c => c.Answer == LeaseAnswer.Alive || c.Return == Moment.Never ? c.Call.At + c.Ttl : TimeSpan.Zero) is var last
            && last + grace < over.At && writes.Final.Keys.Values.FirstOrDefault(k => k.Lease == lease.Id) is { } left)
        {
            found.Add(new Violation("lease late", $"lease {lease.Id:x} was last alive until {last.TotalSeconds:F3}s, but at {over} it still holds {left}"));
        }

        return found;
    }

    /// <summary>Returns the first moment at which a client knew that the lease was gone.</summary>
    private static (Moment At, string How) EarliestEnd(LeaseLog lease, Operation[] revokes, WriteOrder writes, RevisionClock clock)
    {
        var (end, how) = (Moment.Never, "never");
        void Know(Moment at, string why)
        {
            if (at.Order < end.Order)
            {
                (end, how) = (at, why);
            }
        }

        foreach (var call in lease.Calls.Where(static c => c.Answer == LeaseAnswer.Gone))
        {
            Know(call.Return, $"as {call.Client} was told");
        }

        foreach (var revoke in revokes.Where(static o => o.Fate == Fate.Answered))
        {
            Know(revoke.Return, "revoked");
        }

        for (var revision = writes.First + 1; revision <= writes.Last; revision++)
        {
            if (writes.At(revision) is [{ By.Request: KvRequest.Revoke revoke }, ..] && revoke.Lease == lease.Id)
            {
                var (at, by) = clock.Reached(revision);
                Know(at, $"as {by} saw in revision {revision}");
            }
        }

        return (end, how);
    }
}
