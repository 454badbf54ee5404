namespace Kv.Gateway.Diagnosis;

/// <summary>The recent samples of one figure, which are <see cref="MetricsHistory.Interval"/> apart. Not thread-safe.</summary>
/// <param name="period">The time that the samples cover.</param>
internal sealed class Series(TimeSpan period)
{
    private const int Parts = 3;

    /// <summary>Growth is steady if no part of a period has more than this many times the growth of another.</summary>
    private const int MaxUnevenness = 3;

    private readonly int _capacity = (int)(period / MetricsHistory.Interval) + 1;
    private readonly List<double> _samples = [];

    /// <summary>The sample at the beginning of the period; null if the member started later.</summary>
    public double? Oldest => _samples.Count == _capacity ? _samples[0] : null;

    /// <summary>The lowest sample; 0 until the samples cover the period.</summary>
    public double Lowest => Oldest is null ? 0 : _samples.Min();

    /// <summary>The growth per second in the whole period, or else in its last minute; 0 if it is steady in neither.</summary>
    public double SteadyGrowth => GrowthOf(_samples.Count - 1) ?? GrowthOf(Math.Min(_samples.Count - 1, 2 * Parts)) ?? 0;

    public void Add(double value)
    {
        if (_samples.Count == _capacity)
        {
            _samples.RemoveAt(0);
        }

        _samples.Add(value);
    }

    /// <summary>The time in which the figure grows by an amount; 0 if it does not grow steadily.</summary>
    public double SecondsFor(double amount) => SteadyGrowth is > 0 and var growth ? Math.Max(0, amount) / growth : 0;

    private double? GrowthOf(int intervals)
    {
        var step = intervals / Parts;
        if (step == 0)
        {
            return null;
        }

        var ends = Enumerable.Range(0, Parts).Select(part => _samples.Count - 1 - (part * step));
        var growths = ends.Select(end => _samples[end] - _samples[end - step]).ToList();
        var isSteady = growths.Min() > 0 && growths.Max() <= MaxUnevenness * growths.Min();
        return isSteady ? growths.Average() / (step * MetricsHistory.Interval.TotalSeconds) : null;
    }
}
