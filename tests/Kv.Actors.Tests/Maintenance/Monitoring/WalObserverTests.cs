using Kv.Actors.Metrics;
using Kv.Actors.Monitoring;
using Kv.Actors.Requests;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Monitoring;

public sealed class WalObserverTests : PatientTestKit
{
    /// <summary>etcd's alerts on slow disks fire when the 99th percentile of syncs is above 0.5 s, or that of commits above 0.25 s.</summary>
    [Fact]
    public void A_slow_disk_shows_in_both_histograms_that_alerts_read()
    {
        var metrics = new NodeMetrics(new MetricsRegistry());
        new WalObserver(metrics, new DiskWait(TimeProvider.System), Sys)
            .Committed(records: 1, bytes: 100, write: TimeSpan.FromMilliseconds(1), sync: TimeSpan.FromSeconds(0.6));
        foreach (var histogram in (Histogram[])[metrics.WalFsyncDuration, metrics.BackendCommitDuration])
        {
            Assert.Equal(1, histogram.Count);
            Assert.InRange(histogram.Sum, 0.6, 0.7);
        }
    }
}
