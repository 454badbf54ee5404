using Kv.Actors.Model;

namespace Kv.Gateway.Ui;

/// <summary>Asks the leader, the only member that knows the deadlines of leases.</summary>
internal static class LeaseTimes
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    /// <summary>Returns a lease's granted and remaining seconds; nulls if the leader does not report them in time.</summary>
    public static async Task<(long? Ttl, long? Remaining)> AskAsync(UiSetup setup, LeaseId lease)
    {
        var node = setup.Node();
        if (!node.Status.Raft.HasLeader)
        {
            return (null, null);                               // the calls of each poll would pile up until there is a leader
        }

        try
        {
            var time = await node.Leases.TimeToLiveAsync(lease, withKeys: false).WaitAsync(_timeout, setup.Clock).ConfigureAwait(false);
            return time.Ok ? (time.Value.GrantedSeconds, Math.Max(0, time.Value.RemainingSeconds)) : (null, null);
        }
        catch (TimeoutException)
        {
            return (null, null);
        }
    }
}
