using System.Diagnostics;
using System.Diagnostics.Metrics;
using Grpc.Core;

namespace Kv.Client.Connections;

/// <summary>The client's activities and metrics, named by OpenTelemetry's database conventions. They cost nothing without a listener.</summary>
internal static class Telemetry
{
    /// <summary>Name of the activity source and of the meter.</summary>
    public const string Name = "Kv.Client";

    private static readonly ActivitySource _source = new(Name);
    private static readonly Meter _meter = new(Name);
    private static readonly AsyncLocal<bool> _isBackground = new();

    private static readonly Histogram<double> _duration = _meter.CreateHistogram(
        "db.client.operation.duration", "s", "Duration of calls, with all their attempts.",
        advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] });

    /// <summary>Counts failovers to another endpoint.</summary>
    public static readonly Counter<long> Failovers = _meter.CreateCounter<long>(
        "kv.client.failovers", description: "Times the client failed over to another endpoint.");

    /// <summary>Counts watch streams that broke and were resumed.</summary>
    public static readonly Counter<long> WatchResumes = _meter.CreateCounter<long>(
        "kv.client.watch.resumes", description: "Times a watch was resumed after its stream broke.");

    /// <summary>Counts the times that a watch read its range again.</summary>
    public static readonly Counter<long> WatchResets = _meter.CreateCounter<long>(
        "kv.client.watch.resets", description: "Times a watch had to read its range again because history was compacted or replaced.");

    /// <summary>Counts leases that were lost.</summary>
    public static readonly Counter<long> LostLeases = _meter.CreateCounter<long>(
        "kv.client.leases.lost", description: "Leases that were lost although the client was keeping them alive.");

    /// <summary>The meter, for instruments that belong to another class.</summary>
    public static Meter Meter => _meter;

    /// <summary>Whether there is a listener.</summary>
    public static bool IsOn => _source.HasListeners() || _duration.Enabled;

    /// <summary>Keeps the further calls of this asynchronous method, and of the work that it starts, from beginning traces of their own.</summary>
    public static void EnterBackground()
    {
        Activity.Current = null;
        _isBackground.Value = true;
    }

    /// <summary>Executes a call within an activity and measures it.</summary>
    public static async Task<T> MeasureAsync<T>(string operation, Uri address, TimeProvider clock, Func<Task<T>> call)
    {
        var start = clock.GetTimestamp();
        var tags = new TagList
        {
            { "db.system.name", "etcd" },
            { "db.operation.name", operation },
            { "server.address", address.Host },
            { "server.port", address.Port },
        };
        var isTraced = Activity.Current is not null || !_isBackground.Value;
        using var activity = isTraced ? _source.StartActivity(operation, ActivityKind.Client, default(ActivityContext), tags) : null;
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            tags.Add("error.type", failure is KvException refused ? refused.StatusCode.ToString() : failure.GetType().Name);
            activity?.SetStatus(ActivityStatusCode.Error, failure.Message);
            throw;
        }
        finally
        {
            _duration.Record(clock.GetElapsedTime(start).TotalSeconds, tags);
        }
    }

    /// <summary>Adds the current activity to a call's headers, so that the server's spans belong to it.</summary>
    public static Metadata? WithTrace(Metadata? headers)
    {
        if (Activity.Current is not { } activity || !_source.HasListeners())
        {
            return headers;
        }

        var traced = new Metadata();
        foreach (var header in headers ?? [])
        {
            traced.Add(header);
        }

        DistributedContextPropagator.Current.Inject(activity, traced, static (carrier, name, value) => ((Metadata)carrier!).Add(name, value));
        return traced;
    }
}
