using System.Collections.Concurrent;

namespace Kv.Actors.Metrics;

/// <summary>Prometheus's types of metrics.</summary>
public enum MetricKind
{
    /// <summary>A value that only grows.</summary>
    Counter,

    /// <summary>A value that goes up and down.</summary>
    Gauge,

    /// <summary>Counts of values by size.</summary>
    Histogram,

    /// <summary>Quantiles, sum and count of values.</summary>
    Summary,
}

/// <summary>A metric, with one series for each combination of label values. Created at start-up; hot paths keep a series instead of looking it up.</summary>
public abstract class MetricFamily
{
    private protected MetricFamily(string name, string help, MetricKind kind, string[] labels)
    {
        (Name, Help, Kind, Labels) = (name, help, kind, labels);
        PageOrder = [.. Enumerable.Range(0, labels.Length).OrderBy(at => labels[at], StringComparer.Ordinal)];
    }

    /// <summary>The metric's name in Prometheus.</summary>
    public string Name { get; }

    /// <summary>The help text: one sentence with the unit.</summary>
    public string Help { get; }

    /// <summary>The metric's type.</summary>
    public MetricKind Kind { get; }

    /// <summary>Names of the labels; may be empty.</summary>
    public IReadOnlyList<string> Labels { get; }

    /// <summary>The indexes of the labels sorted by name, which is their order in the output.</summary>
    internal int[] PageOrder { get; }

    /// <summary>Label values and instrument of each series, ordered by the values.</summary>
    internal abstract IEnumerable<(string[] Values, object Instrument)> Series();

    /// <summary>Reads the series of a counter or gauge, each with the value of its first label.</summary>
    internal IEnumerable<(string Label, double Value)> Read() =>
        Series().Select(static series => (series.Values.FirstOrDefault(""), (series.Instrument as Gauge)?.Value ?? ((Counter)series.Instrument).Value));
}

/// <summary>A metric whose series are <typeparamref name="T"/>: <see cref="Counter"/>, <see cref="Gauge"/> or <see cref="Histogram"/>.</summary>
public sealed class MetricFamily<T> : MetricFamily
    where T : class
{
    private readonly ConcurrentDictionary<string, (string[] Values, T Instrument)> _series = new(StringComparer.Ordinal);
    private readonly Func<T> _create;

    internal MetricFamily(string name, string help, MetricKind kind, string[] labels, Func<T> create)
        : base(name, help, kind, labels) => _create = create;

    /// <summary>Finds or creates the series with these label values, in the order of <see cref="MetricFamily.Labels"/>.</summary>
    public T With(params string[] values)
    {
        if (values.Length != Labels.Count)
        {
            throw new ArgumentException($"{Name} has {Labels.Count} labels, {values.Length} values were given", nameof(values));
        }

        return _series.GetOrAdd(string.Join('\u0001', values), static (_, arg) => (arg.values, arg._create()), (values, _create)).Instrument;
    }

    /// <summary>Removes the series whose label values pass a test.</summary>
    internal void RemoveWhere(Func<string[], bool> test)
    {
        foreach (var series in _series.Where(series => test(series.Value.Values)))
        {
            _series.TryRemove(series.Key, out _);
        }
    }

    internal override IEnumerable<(string[] Values, object Instrument)> Series() =>
        _series.OrderBy(s => s.Key, StringComparer.Ordinal).Select(s => (s.Value.Values, (object)s.Value.Instrument));
}

/// <summary>All metrics of one node. Several nodes in one process have a registry each.</summary>
public sealed class MetricsRegistry
{
    private readonly ConcurrentDictionary<string, MetricFamily> _families = new(StringComparer.Ordinal);

    /// <summary>All metrics by name.</summary>
    public IEnumerable<MetricFamily> Families
    {
        get
        {
            BeforePage?.Invoke();
            return _families.Values.OrderBy(f => f.Name, StringComparer.Ordinal);
        }
    }

    /// <summary>Called before each scrape. It creates zero-valued series that are not needed earlier, so that they do not slow down the start.</summary>
    public Action? BeforePage { get; set; }

    /// <summary>A counter without labels.</summary>
    public Counter Counter(string name, string help) => Counters(name, help).With();

    /// <summary>A counter with labels.</summary>
    public MetricFamily<Counter> Counters(string name, string help, params string[] labels) =>
        Add(new MetricFamily<Counter>(name, help, MetricKind.Counter, labels, static () => new Counter()));

    /// <summary>A gauge without labels.</summary>
    public Gauge Gauge(string name, string help) => Gauges(name, help).With();

    /// <summary>A gauge with labels.</summary>
    public MetricFamily<Gauge> Gauges(string name, string help, params string[] labels) =>
        Add(new MetricFamily<Gauge>(name, help, MetricKind.Gauge, labels, static () => new Gauge()));

    /// <summary>Registers a counter whose value is read from <paramref name="source"/> on each scrape.</summary>
    public void CounterFrom(string name, string help, Func<double> source) =>
        Add(new MetricFamily<Gauge>(name, help, MetricKind.Counter, [], static () => new Gauge())).With().From(source);

    /// <summary>Registers a gauge whose value is read from <paramref name="source"/> on each scrape.</summary>
    public void GaugeFrom(string name, string help, Func<double> source) => Gauge(name, help).From(source);

    /// <summary>A histogram without labels; buckets at start × factor^i, <paramref name="count"/> of them.</summary>
    public Histogram Histogram(string name, string help, double start, double factor, int count) =>
        Histograms(name, help, start, factor, count).With();

    /// <summary>Registers a histogram again under a second name.</summary>
    public void HistogramFrom(string name, string help, Histogram same) =>
        Add(new MetricFamily<Histogram>(name, help, MetricKind.Histogram, [], () => same)).With();

    /// <summary>Registers a summary that is read from <paramref name="source"/> on each scrape.</summary>
    public void SummaryFrom(string name, string help, Func<Summary> source) =>
        Add(new MetricFamily<Func<Summary>>(name, help, MetricKind.Summary, [], () => source)).With();

    /// <summary>A histogram with labels.</summary>
    public MetricFamily<Histogram> Histograms(string name, string help, double start, double factor, int count, params string[] labels) =>
        Add(new MetricFamily<Histogram>(name, help, MetricKind.Histogram, labels, () => new Histogram(start, factor, count)));

    /// <summary>A histogram with labels and the default buckets of Prometheus's Go client, in seconds: 5 ms to 10 s.</summary>
    public MetricFamily<Histogram> DurationHistograms(string name, string help, params string[] labels) =>
        Add(
            new MetricFamily<Histogram>(
                name, help, MetricKind.Histogram, labels, static () => new Histogram([.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10])));

    /// <summary>A counter with labels, whose owner sets the values.</summary>
    internal MetricFamily<Gauge> CopiedCounters(string name, string help, params string[] labels) =>
        Add(new MetricFamily<Gauge>(name, help, MetricKind.Counter, labels, static () => new Gauge()));

    internal MetricFamily? Find(string name) => _families.GetValueOrDefault(name);

    private MetricFamily<T> Add<T>(MetricFamily<T> family)
        where T : class =>
        _families.TryAdd(family.Name, family) ? family : throw new InvalidOperationException($"the metric {family.Name} exists already");
}
