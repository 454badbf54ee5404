using Kv.Client.Locks;

namespace Kv.Client;

/// <summary>Work that only one process does at a time, the leader, while the others stand by.</summary>
/// <example><code>
/// builder.Services.AddKvClient().AddLeaderElected&lt;Billing&gt;("billing");
///
/// sealed class Billing(KvClient kv) : IKvLeaderElected
/// {
///     public async Task LeadAsync(KvLockHandle leadership, CancellationToken stop)
///     {
///         while (!stop.IsCancellationRequested) { await BillAsync(leadership.FencingToken, stop); }
///     }
/// }
/// </code></example>
public interface IKvLeaderElected
{
    /// <summary>Works as the leader. When it returns or throws, another process gets its turn.</summary>
    /// <param name="leadership">
    /// The leadership, with a fencing token that is higher for each new leader and a condition for transactions that only the leader may commit.
    /// </param>
    /// <param name="stop">Cancelled when the leadership is about to be lost or the host stops. Return at once.</param>
    Task LeadAsync(KvLockHandle leadership, CancellationToken stop);
}
