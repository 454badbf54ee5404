using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Kv.Client.Connections;

namespace Kv.Client.Watching;

/// <summary>Measures how long a watch has been behind: since it last had to wait for the server on a working stream.</summary>
/// <remarks>
/// A watch that is far behind also waits, while its next response is transferred. So a wait counts only if it lasts a tenth of the work before it, or a second.
/// </remarks>
internal sealed class WatchLag(TimeProvider clock) : IDisposable
{
    private static readonly ConcurrentDictionary<WatchLag, bool> _measured = new();

    private static readonly ObservableGauge<double> _gauge = Telemetry.Meter.CreateObservableGauge(
        "kv.client.watch.lag", static () => _measured.Select(static pair => pair.Key.Seconds).DefaultIfEmpty().Max(), "s",
        "Time for which the slowest watch has been handling changes or reconnecting without catching up.");

    private readonly Lock _gate = new();
    private long _behindSince;
    private long _busySince;
    private long _caughtUpAt = long.MinValue;                  // in the future while the watch has not waited long enough

    public double Seconds
    {
        get
        {
            lock (_gate)
            {
                return clock.GetTimestamp() >= _caughtUpAt ? 0 : clock.GetElapsedTime(_behindSince).TotalSeconds;
            }
        }
    }

    /// <summary>Notes that a response has arrived, or that the stream has broken.</summary>
    public void EndWait()
    {
        if (!_gauge.Enabled)
        {
            return;
        }

        _measured.TryAdd(this, true);
        lock (_gate)
        {
            _busySince = clock.GetTimestamp();
            _behindSince = _busySince >= _caughtUpAt ? _busySince : _behindSince;
            _caughtUpAt = long.MaxValue;
        }
    }

    /// <summary>Notes that all received changes are handled.</summary>
    public void BeginWait()
    {
        lock (_gate)
        {
            if (_caughtUpAt == long.MaxValue)
            {
                var now = clock.GetTimestamp();
                _caughtUpAt = now + Math.Min((now - _busySince) / 10, clock.TimestampFrequency);
            }
        }
    }

    public void Dispose() => _measured.TryRemove(this, out _);
}
