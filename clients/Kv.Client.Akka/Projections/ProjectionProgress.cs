using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The progress of a projection in the process that runs it, for its health check and its telemetry. Thread-safe.</summary>
internal sealed class ProjectionProgress : IDisposable
{
    private const string Name = "Kv.Akka.Projections";
    private const int MaxMessageLength = 1000;

    private static readonly TimeSpan _stalledAfter = TimeSpan.FromMinutes(1);

    /// <summary>A run that waits this long for an event has recovered, although it has committed nothing.</summary>
    private static readonly TimeSpan _recoveredAfter = TimeSpan.FromSeconds(5);

    private static readonly ConcurrentDictionary<ProjectionProgress, bool> _running = new();
    private static readonly ActivitySource _source = new(Name);
    private static readonly Meter _meter = CreateMeter();
    private static readonly Counter<long> _events = _meter.CreateCounter<long>("kv.akka.projection.events", "{event}", "Events whose offset was committed.");
    private static readonly Counter<long> _failures = _meter.CreateCounter<long>("kv.akka.projection.failures", "{failure}", "Failed attempts.");

    private readonly Lock _gate = new();
    private readonly KeyValuePair<string, object?> _tag;
    private readonly TimeProvider _clock;
    private Step _step;
    private long _stepStarted;
    private StoredEvent? _current;
    private string? _failure;

    public ProjectionProgress(string name, TimeProvider clock, string? failure = null)
    {
        _failure = failure;
        _tag = new("projection", name);
        _clock = clock;
        _running[this] = true;
        _failures.Add(0, _tag);
    }

    private enum Step
    {
        Starting,
        Resetting,
        Handling,
        Waiting,
    }

    /// <summary>Why the projection makes no progress; null if it does, or has no events.</summary>
    public string? Problem
    {
        get
        {
            lock (_gate)
            {
                var isStalled = _step is Step.Handling or Step.Resetting && _clock.GetElapsedTime(_stepStarted) >= _stalledAfter;
                return isStalled ? $"has been{Place} for more than a minute" : CurrentFailure;
            }
        }
    }

    private string? CurrentFailure => _step == Step.Waiting && _clock.GetElapsedTime(_stepStarted) >= _recoveredAfter ? null : _failure;

    private string Place => _step switch
    {
        Step.Resetting => " in OnReset",
        Step.Handling when _current is { } one => $" at event {one.SequenceNr} of {one.Id} (offset {one.Offset})",
        _ => "",
    };

    public Activity? StartBatch() => _source.StartActivity("projection batch")?.SetTag(_tag.Key, _tag.Value);

    public void Resetting() => Begin(Step.Resetting, null);

    public void Handling(StoredEvent one) => Begin(Step.Handling, one);

    public void Waiting() => Begin(Step.Waiting, null);

    public void Committed(int events)
    {
        _events.Add(events, _tag);
        lock (_gate)
        {
            _failure = null;
        }
    }

    /// <summary>Records a failure, and returns its description.</summary>
    public string Failed(Exception failure)
    {
        _failures.Add(1, _tag);
        var message = failure.Message[..Math.Min(failure.Message.Length, MaxMessageLength)];
        lock (_gate)
        {
            _failure = $"fails{Place}: {message}".ReplaceLineEndings(" ");
            _step = Step.Starting;
            return _failure;
        }
    }

    public void Dispose() => _running.TryRemove(this, out _);

    private static Meter CreateMeter()
    {
        var meter = new Meter(Name);
        meter.CreateObservableGauge(
            "kv.akka.projection.lag", static () => _running.Keys.Select(static progress => progress.Lag()), "s",
            "Age of the event that a projection is handling or failing at; 0 while it waits for events.");
        return meter;
    }

    private void Begin(Step step, StoredEvent? current)
    {
        lock (_gate)
        {
            _failure = CurrentFailure;
            _step = step;
            _current = current;
            _stepStarted = _clock.GetTimestamp();
        }
    }

    private Measurement<double> Lag()
    {
        lock (_gate)
        {
            var ticks = _current is { } one ? _clock.GetUtcNow().Ticks - one.Record.Timestamp : 0;
            return new Measurement<double>(TimeSpan.FromTicks(Math.Max(0, ticks)).TotalSeconds, _tag);
        }
    }
}
