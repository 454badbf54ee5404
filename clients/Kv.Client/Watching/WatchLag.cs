using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Kv.Client.Connections;

namespace Kv.Client.Watching;

/// <summary>Measures how long a watch has been behind: since it last had to wait for the server on a working stream.</summary>
internal sealed class WatchLag(TimeProvider clock) : IDisposable
{
    private static readonly ConcurrentDictionary<WatchLag, long> _behindSince = new();

    private static readonly ObservableGauge<double> _gauge = Telemetry.Meter.CreateObservableGauge(
        "kv.client.watch.lag", static () => _behindSince.Select(static pair => pair.Key.SecondsSince(pair.Value)).DefaultIfEmpty().Max(), "s",
        "Time for which the slowest watch has been handling changes or reconnecting without catching up.");

    private bool _isBehind;

    /// <summary>Notes that a response has arrived, or that the stream has broken.</summary>
    public void FallBehind()
    {
        if (!_isBehind && _gauge.Enabled)
        {
            _isBehind = true;
            _behindSince[this] = clock.GetTimestamp();
        }
    }

    /// <summary>Notes that all received changes are handled.</summary>
    public void CatchUp()
    {
        if (_isBehind)
        {
            _isBehind = false;
            _behindSince.TryRemove(this, out _);
        }
    }

    public void Dispose() => CatchUp();

    private double SecondsSince(long timestamp) => clock.GetElapsedTime(timestamp).TotalSeconds;
}
