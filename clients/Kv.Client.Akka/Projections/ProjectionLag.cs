using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Kv.Client.Akka;

/// <summary>Reports the age of the oldest event that waits for a projection.</summary>
/// <remarks>The owner knows the event that it handles. While it has none, it looks the event up; while the projection is stalled, all do.</remarks>
internal sealed class ProjectionLag : IDisposable
{
    private static readonly ConcurrentDictionary<ProjectionLag, bool> _all = new();

    private static readonly ObservableGauge<double> _gauge = ProjectionProgress.Meter.CreateObservableGauge(
        "kv.akka.projection.lag", Measure, "s", "Age of the oldest event that waits for a projection; 0 if there is none.");

    private readonly ProjectionDefinition _projection;
    private readonly Func<long?> _handling;
    private volatile Waiting? _waiting;

    /// <param name="handling">Returns the timestamp of the event that this process handles, if any.</param>
    public ProjectionLag(ProjectionDefinition projection, Func<long?> handling)
    {
        _projection = projection;
        _handling = handling;
        _all[this] = true;
    }

    private double Seconds
    {
        get
        {
            var now = _projection.Store.Events.Clock.GetUtcNow().Ticks;
            var oldest = _handling() ?? _waiting?.Timestamp ?? now;
            return TimeSpan.FromTicks(Math.Max(0, now - oldest)).TotalSeconds;
        }
    }

    /// <param name="stalledAt">The projection's offset; null while it makes progress.</param>
    public async Task UpdateAsync(long? stalledAt, CancellationToken cancel)
    {
        if (stalledAt is not { } offset || !_gauge.Enabled)
        {
            _waiting = null;
        }
        else if (_waiting?.Offset != offset)
        {
            var events = _projection.Read(offset).Where(static one => one.Damage is null);
            _waiting = await events.Select(one => new Waiting(offset, one.Record.Timestamp)).FirstOrDefaultAsync(cancel).ConfigureAwait(false);
        }
    }

    public void Dispose() => _all.TryRemove(this, out _);

    private static IEnumerable<Measurement<double>> Measure() => _all.Keys
        .GroupBy(static lag => lag._projection.Options.Name, static lag => lag.Seconds)
        .Select(static named => new Measurement<double>(named.Max(), new KeyValuePair<string, object?>("projection", named.Key)));

    private sealed record Waiting(long Offset, long Timestamp);
}
