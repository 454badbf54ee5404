using Kv.Client.Connections;
using Kv.Client.Locks;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Hosting;

/// <summary>Runs work while this process is the leader, and campaigns again when it is not.</summary>
/// <param name="name">Name of the election. <c>etcdctl elect NAME --listen</c> shows who leads.</param>
/// <param name="client">The cluster.</param>
/// <param name="work">The leader's work.</param>
/// <param name="ttl">The time after which another process takes over when this one is gone.</param>
/// <param name="clock">For the pause after a failure.</param>
/// <param name="log">Logs leadership changes and failures.</param>
internal sealed class LeaderElectedService(string name, KvClient client, IKvLeaderElected work, TimeSpan ttl, TimeProvider clock, ILogger log)
    : RepeatingService(clock)
{
    private static readonly KvBytes _self = $"{Environment.MachineName}:{Environment.ProcessId}";
    private readonly LockQueue _queue = new(client, name, ttl);
    private readonly GrowingPause _afterWork = new(TimeSpan.FromMinutes(1));
    private readonly GrowingPause _withoutServer = new(TimeSpan.FromSeconds(5));
    private bool _leads;

    protected override async Task RunOnceAsync(CancellationToken stopping)
    {
        _leads = false;
        // Without a timeout, the result is never null.
        var leadership = (await _queue.EnterAsync(LockQueueRule.Exclusive, _self, Timeout.InfiniteTimeSpan, stopping).ConfigureAwait(false))!;
        await using (leadership.ConfigureAwait(false))
        {
            _leads = true;
            _withoutServer.Reset();
            CountFromHere();
            log.Leads(name, leadership.FencingToken);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(stopping, leadership.HandleLostToken);
            try
            {
                await work.LeadAsync(leadership, end.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (end.IsCancellationRequested)
            {
                // The work stopped as requested.
            }

            log.LeadsNoMore(name, leadership.FencingToken);
            _leads = !end.IsCancellationRequested;
        }
    }

    /// <summary>Handles work that returned or failed, or an unreachable cluster. In each case another process may do better.</summary>
    protected override TimeSpan Ended(Exception? failure, TimeSpan lasted)
    {
        if (_leads)
        {
            var pause = _afterWork.After(lasted);
            if (failure is null)
            {
                log.LeaderReturned(name, pause);
            }
            else
            {
                log.LeaderFailed(failure, name, pause);
            }

            return pause;
        }

        var (isFirst, wait) = (_withoutServer.IsFresh, _withoutServer.After(lasted));
        if (failure is not null && isFirst)
        {
            log.ElectionFailed(name, failure.Message);
        }
        else if (failure is not null)
        {
            log.ElectionFailedAgain(name, wait, failure.Message);
        }

        return wait;
    }
}
