using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>Limits the number of leases when they are proposed. Thread-safe.</summary>
/// <remarks>A lease has no owner in the log, so this member remembers the clients of those that it grants from the reserve.</remarks>
internal sealed class LeaseLimit(SharedLimit limit)
{
    /// <summary>The number of remembered leases that each request checks, so that a refusal takes constant time.</summary>
    private const int ChecksPerRequest = 32;

    private readonly Lock _gate = new();
    private readonly Queue<(string Client, Func<bool> HasEnded)> _granted = new();
    private readonly Dictionary<string, int> _counts = [];

    /// <summary>Whether a client may get another lease.</summary>
    /// <param name="leases">The number of leases in the store.</param>
    public bool Admits(string client, long leases)
    {
        if (!limit.IsShort(leases))
        {
            return true;
        }

        lock (_gate)
        {
            ForgetEnded();
            return limit.Admits(leases, _counts.GetValueOrDefault(client));
        }
    }

    /// <summary>Records a grant that was admitted.</summary>
    /// <param name="hasEnded">Whether the grant has failed, or its lease no longer exists.</param>
    public void Add(string client, long leases, Func<bool> hasEnded)
    {
        if (!limit.IsShort(leases))
        {
            return;
        }

        lock (_gate)
        {
            _granted.Enqueue((client, hasEnded));
            _counts[client] = _counts.GetValueOrDefault(client) + 1;
        }
    }

    private void ForgetEnded()
    {
        var checks = Math.Min(ChecksPerRequest, _granted.Count);
        while (checks > 0 && _granted.TryDequeue(out var lease))
        {
            if (!lease.HasEnded())
            {
                _granted.Enqueue(lease);
                checks--;
            }
            else if (--_counts[lease.Client] == 0)
            {
                _counts.Remove(lease.Client);
            }
        }
    }
}
