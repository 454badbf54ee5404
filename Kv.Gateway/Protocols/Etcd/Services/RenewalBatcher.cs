using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Requests;

namespace Kv.Gateway.Services;

/// <summary>Sends the parked renewals of all streams to the leader. One call is in flight, and the next carries all that wait. Thread-safe.</summary>
internal sealed class RenewalBatcher(Func<IReadOnlyList<LeaseId>, Task<Outcome<RenewedBatch>>> renew)
{
    private readonly Lock _gate = new();
    private List<LeaseId>? _unsent;
    private Task<Dictionary<LeaseId, long>> _last = Task.FromResult<Dictionary<LeaseId, long>>([]);

    /// <summary>Renews a lease if that needs no wait for the store.</summary>
    /// <returns>The TTLs of the leases that its batch has renewed. It is empty after an error, which the renewal's own call will report.</returns>
    public Task<Dictionary<LeaseId, long>> AddAsync(LeaseId lease)
    {
        lock (_gate)
        {
            if (_unsent is null or { Count: LeaseBatches.MaxLeases })
            {
                _unsent = [];
                _last = SendAsync(_unsent, _last);
            }

            // The id 0 is a separator in a batch.
            if (!lease.IsNone)
            {
                _unsent.Add(lease);
            }

            return _last;
        }
    }

    private async Task<Dictionary<LeaseId, long>> SendAsync(List<LeaseId> leases, Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _unsent = _unsent == leases ? null : _unsent;
        }

        var batch = await renew(leases).ConfigureAwait(false);
        return batch.Ok ? batch.Value.TtlSeconds : [];
    }
}
