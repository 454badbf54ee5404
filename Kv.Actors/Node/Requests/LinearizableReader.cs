using Akka.Actor;
using Akka.Event;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Node;

/// <summary>Serves linearizable reads: confirms the read index, then returns the published root. Avoids a mailbox where possible.</summary>
public sealed class LinearizableReader(
    IActorRef raft, NodeStatus status, PublishedState published, TimeSpan timeout, TimeProvider clock,
    NodeMetrics metrics, ILoggingAdapter log, CancellationToken stopping)
{
    private long _quietUntil;

    /// <summary>Creates a reader; the executor is not used.</summary>
    [Obsolete("Use the constructor without an executor.")]
    public LinearizableReader(
        IActorRef raft, NodeStatus status, PublishedState published, TimeSpan timeout, TimeProvider clock, BackgroundExecutor executor,
        NodeMetrics metrics, ILoggingAdapter log, CancellationToken stopping)
        : this(raft, status, published, timeout, clock, metrics, log, stopping)
    {
    }

    /// <summary>Returns a root that contains every write acknowledged before this call, or the error.</summary>
    /// <remarks>The only member of a cluster needs no read index.</remarks>
    public ValueTask<Outcome<StoreRoot>> LinearizableAsync(CancellationToken cancel) => ReadAsync(narrow: null, cancel);

    /// <summary>Confirms a read index, and returns a root that contains as much of the log as the caller needs.</summary>
    /// <param name="narrow">Called with the read index if the store is behind it. Returns the index to wait for instead.</param>
    internal ValueTask<Outcome<StoreRoot>> ReadAsync(Func<ulong, Task<ulong>>? narrow, CancellationToken cancel)
    {
        var root = published.Current;
        if (status.IsAloneAndCurrent(root))
        {
            return ValueTask.FromResult<Outcome<StoreRoot>>(root);
        }

        return AskAsync(narrow, cancel);
    }

    private async ValueTask<Outcome<StoreRoot>> AskAsync(Func<ulong, Task<ulong>>? narrow, CancellationToken cancel)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, stopping);
        var waiter = new TaskCompletionSource<ReadIndexAnswer>();              // completed on the thread pool, with the other reads of its round
        raft.Tell(new RaftCommand.ReadIndex(waiter));
        try
        {
            var answer = await waiter.Task.WaitAsync(timeout, clock, either.Token).ConfigureAwait(false);
            if (answer.Error != KvError.None)
            {
                metrics.ReadIndexesFailed.Add();
                return answer.Error;
            }

            var index = answer.Index;
            if (narrow is not null && published.Current.AppliedIndex < index)
            {
                index = await narrow(index).ConfigureAwait(false);
            }

            return await published.WaitForAsync(index).AsTask().WaitAsync(timeout, clock, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return KvError.Stopped;
        }
        catch (TimeoutException)
        {
            metrics.SlowReadIndexes.Add();
            LogTimeout();
            return KvError.Timeout;
        }
    }

    /// <summary>Logs a read timeout, once for all reads that time out together.</summary>
    private void LogTimeout()
    {
        var (now, quiet) = (MonotonicTime.Now(clock), Interlocked.Read(ref _quietUntil));
        if (now.Nanoseconds >= quiet && Interlocked.CompareExchange(ref _quietUntil, now.Plus(timeout).Nanoseconds, quiet) == quiet)
        {
            log.Warning("timed out waiting for read index response (local node might have slow network)", [("timeout", timeout)]);
        }
    }
}
