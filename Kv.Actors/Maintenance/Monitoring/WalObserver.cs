using Akka.Actor;
using Akka.Event;
using Kv.Actors.Metrics;
using Kv.Actors.Requests;
using Kv.Persistence.Wal;

namespace Kv.Actors.Monitoring;

/// <summary>Records the log's writes as metrics and log lines. Called on the log's own threads.</summary>
internal sealed class WalObserver(NodeMetrics metrics, DiskWait wait, ActorSystem system) : IWalObserver
{
    private static readonly TimeSpan SlowSync = TimeSpan.FromSeconds(1);
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, nameof(WalObserver));

    /// <inheritdoc/>
    public void WaitsForDisk(bool isWaiting)
    {
        if (isWaiting)
        {
            wait.Begin();
        }
        else
        {
            wait.End();
        }
    }

    /// <inheritdoc/>
    public void Committed(int records, int bytes, TimeSpan write, TimeSpan sync)
    {
        metrics.WalWriteDuration.Record(write);
        metrics.WalFsyncDuration.Record(sync);
        metrics.BackendCommitDuration.Record(write + sync);
        metrics.WalWriteBytes.Add(bytes);
        if (sync > SlowSync)
        {
            _log.Warning("slow fdatasync", [("took", sync), ("expected-duration", SlowSync)]);
        }
    }

    /// <inheritdoc/>
    public void Rolled(long sequence, long sizeBytes) => _log.Info("created a new WAL segment: sequence {0} bytes {1}", sequence, sizeBytes);

    /// <inheritdoc/>
    public void Removed(long sequence) => _log.Info("purged WAL segment: sequence {0}", sequence);

    /// <inheritdoc/>
    public void HousekeepingFailed(Exception error)
    {
        // The journal has logged it.
    }

    /// <inheritdoc/>
    public void Failed(Exception error) => wait.End();         // the journal has logged it, and the log takes no more writes
}
