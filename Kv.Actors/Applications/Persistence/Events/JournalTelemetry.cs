using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Kv.Actors.Events;

/// <summary>The metrics and activities of the journal and the snapshot store. Without a listener, a call costs three checks.</summary>
internal static class JournalTelemetry
{
    private const string Name = "Kv.Akka.Persistence";

    private static readonly ActivitySource _source = new(Name);
    private static readonly Meter _meter = new(Name);

    private static readonly Histogram<double> _duration = _meter.CreateHistogram(
        "kv.akka.journal.duration", "s", "Duration of the operations of the journal and the snapshot store, with all their attempts.",
        advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5, 30] });

    private static readonly Counter<long> _failures = _meter.CreateCounter<long>(
        "kv.akka.journal.failures", "{operation}", "Operations of the journal and the snapshot store that failed or were rejected.");

    /// <summary>Runs an operation for a persistence id. Its arguments are passed separately, so that no closure is allocated.</summary>
    public static Task MeasureAsync<T>(string operation, string id, TimeProvider clock, T arguments, Func<T, Task> call)
    {
        var hasListener = _duration.Enabled || _failures.Enabled || _source.HasListeners();
        return hasListener ? RecordAsync(operation, id, clock, arguments, call) : call(arguments);
    }

    /// <summary>Runs an operation that is not on the path of a write.</summary>
    public static Task MeasureAsync(string operation, string id, TimeProvider clock, Func<Task> call) =>
        MeasureAsync(operation, id, clock, call, static call => call());

    /// <summary>Runs an operation that has a result.</summary>
    public static async Task<T> MeasureAsync<T>(string operation, string id, TimeProvider clock, Func<Task<T>> call)
    {
        T result = default!;
        await MeasureAsync(operation, id, clock, RunAsync).ConfigureAwait(false);
        return result;

        async Task RunAsync() => result = await call().ConfigureAwait(false);
    }

    /// <summary>Counts a write that was rejected before it reached the store.</summary>
    public static void Rejected(Exception failure) => _failures.Add(1, new("operation", "write"), new("error.type", KindOf(failure)));

    private static async Task RecordAsync<T>(string operation, string id, TimeProvider clock, T arguments, Func<T, Task> call)
    {
        var started = clock.GetTimestamp();
        var tags = new TagList { { "operation", operation } };
        using var activity = _source.StartActivity($"journal {operation}");
        activity?.SetTag("akka.persistence.id", id);
        try
        {
            await call(arguments).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            tags.Add("error.type", KindOf(failure));
            _failures.Add(1, tags);
            activity?.SetStatus(ActivityStatusCode.Error, failure.Message);
            throw;
        }
        finally
        {
            _duration.Record(clock.GetElapsedTime(started).TotalSeconds, tags);
        }
    }

    private static string KindOf(Exception failure) => failure is EventStoreException refused ? refused.Failure.ToString() : failure.GetType().Name;
}
