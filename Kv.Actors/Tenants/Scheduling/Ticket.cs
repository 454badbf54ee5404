using Kv.Actors.Model;

namespace Kv.Actors.Tenants.Scheduling;

/// <summary>One request in the <see cref="FairShare"/>.</summary>
/// <param name="weight">From <see cref="RequestWeight"/>; above zero.</param>
internal class Ticket(TenantQueue queue, TimeSpan weight)
{
    public TenantQueue Queue => queue;

    public TimeSpan Weight => weight;

    /// <summary>The time that the request has used alone, such as that of applying it. It costs at least this much.</summary>
    public TimeSpan Measured { get; set; }

    /// <summary>The time at which it began to wait, or to be measured.</summary>
    public MonotonicTime Since { get; set; }

    /// <summary>The time at which it began to run.</summary>
    public MonotonicTime StartedAt { get; set; }

    /// <summary>Cancelled when the client of a waiting request has gone.</summary>
    public CancellationToken Aborted { get; set; }

    /// <summary>Why it left the queue without running; otherwise none.</summary>
    public KvError Error { get; set; }
}
