using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Tenants.Admission;

/// <summary>A request's permission to run, unless it has an <see cref="Ticket.Error"/>. Dispose it when the request has ended.</summary>
internal sealed class Turn(TenantScheduler scheduler, TenantQueue queue, TimeSpan weight) : Ticket(queue, weight), IDisposable
{
    /// <summary>Completes when the request leaves the queue; null if it has not waited.</summary>
    public TaskCompletionSource<Turn>? Waiter { get; set; }

    /// <summary>Releases the space that is reserved for the request until it is applied.</summary>
    public Action? ReleaseSpace { get; set; }

    public bool HasEnded { get; set; }

    /// <summary>Begins to measure a read. Until now it may have waited for a thread, which is not its cost.</summary>
    public void BeginRead() => Since = scheduler.Now;

    /// <summary>Sets the cost of a read that has built its response: the measured time, and an estimate for sending the response.</summary>
    public void EndRead(long keys, long bytes) => Measured = scheduler.Now.Since(Since) + RequestWeight.OfRead(keys, bytes);

    /// <summary>Counts further requests of this turn, and refusals. A refusal has a cost too, which slows down a client that retries at once.</summary>
    public void Count(int requests, int refusals)
    {
        Measured = refusals == 0 ? Measured : Weight + RequestWeight.OfRefusal;
        scheduler.Count(Queue.Id, requests, refusals);
    }

    /// <inheritdoc/>
    public void Dispose() => scheduler.End(this);
}
