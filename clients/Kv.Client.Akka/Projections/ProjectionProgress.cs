using System.Diagnostics;
using System.Diagnostics.Metrics;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The progress of a projection in the process that runs it, for its health check and its telemetry. Thread-safe.</summary>
internal sealed class ProjectionProgress
{
    private const string Name = "Kv.Akka.Projections";
    private const int MaxMessageLength = 1000;

    private static readonly TimeSpan _stalledAfter = TimeSpan.FromMinutes(1);

    /// <summary>A shorter wait may be the read of the next batch of a backlog.</summary>
    private static readonly TimeSpan _idleAfter = TimeSpan.FromSeconds(1);

    /// <summary>A run that waits this long for an event has recovered, although it has committed nothing.</summary>
    private static readonly TimeSpan _recoveredAfter = TimeSpan.FromSeconds(5);

    private static readonly ActivitySource _source = new(Name);
    private static readonly Meter _meter = new(Name);
    private static readonly Counter<long> _events = _meter.CreateCounter<long>("kv.akka.projection.events", "{event}", "Events whose offset was committed.");
    private static readonly Counter<long> _failures = _meter.CreateCounter<long>("kv.akka.projection.failures", "{failure}", "Failed attempts.");
    private static readonly Counter<long> _skips = _meter.CreateCounter<long>("kv.akka.projection.skipped", "{event}", "Events that were skipped.");

    private readonly Lock _gate = new();
    private readonly KeyValuePair<string, object?> _tag;
    private readonly TimeProvider _clock;
    private Step _step;
    private long _stepStarted;
    private StoredEvent? _current;
    private string? _failure;
    private string? _callback;

    public ProjectionProgress(string name, TimeProvider clock, string? failure = null)
    {
        _failure = failure;
        _tag = new("projection", name);
        _clock = clock;
        _failures.Add(0, _tag);
    }

    private enum Step
    {
        Starting,
        Calling,
        Handling,
        Waiting,
    }

    public static Meter Meter => _meter;

    /// <summary>The timestamp of the event that is being handled or has failed; null if there is none.</summary>
    public long? Timestamp
    {
        get
        {
            lock (_gate)
            {
                var isIdle = _step == Step.Waiting && _clock.GetElapsedTime(_stepStarted) >= _idleAfter;
                return !isIdle && _current is { Damage: null } one ? one.Record.Timestamp : null;
            }
        }
    }

    /// <summary>Why the projection makes no progress; null if it does, or has no events.</summary>
    public string? Problem
    {
        get
        {
            lock (_gate)
            {
                var isStalled = _step is Step.Handling or Step.Calling && _clock.GetElapsedTime(_stepStarted) >= _stalledAfter;
                return isStalled ? $"has been{Place} for more than a minute" : CurrentFailure;
            }
        }
    }

    private string? CurrentFailure => _step == Step.Waiting && _clock.GetElapsedTime(_stepStarted) >= _recoveredAfter ? null : _failure;

    private string Place => _step switch
    {
        Step.Calling => $" in {_callback}",
        Step.Handling when _current is { } one => $" at event {one.SequenceNr} of {one.Id} (offset {one.Offset})",
        _ => "",
    };

    public Activity? StartBatch() => _source.StartActivity("projection batch")?.SetTag(_tag.Key, _tag.Value);

    /// <summary>Notes the call of one of the application's options.</summary>
    public void Calling(string callback)
    {
        _callback = callback;
        Begin(Step.Calling, null);
    }

    public void Handling(StoredEvent one) => Begin(Step.Handling, one);

    public void Waiting() => Begin(Step.Waiting, _current);

    public void Skipped(int events) => _skips.Add(events, _tag);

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
            _current = _step == Step.Handling ? _current : null;
            _step = Step.Starting;
            return _failure;
        }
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
}
