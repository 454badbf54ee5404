namespace Kv.Gateway.Diagnosis;

/// <summary>Named <see cref="Series"/>. Those that a round of samples omits are dropped. Not thread-safe.</summary>
internal sealed class SeriesSet
{
    private Dictionary<string, Series> _all = [];
    private Dictionary<string, Series>? _sampled;

    /// <summary>Runs a measurement, and keeps the values that it passes to <see cref="Follow"/>.</summary>
    public void Sample(Action measure)
    {
        _sampled = [];
        try
        {
            measure();
            _all = _sampled;
        }
        finally
        {
            _sampled = null;
        }
    }

    /// <summary>Returns a figure's series. Within <see cref="Sample"/>, it first adds the value.</summary>
    public Series Follow(string name, double value, TimeSpan period)
    {
        var series = _all.GetValueOrDefault(name) ?? new Series(period);
        if (_sampled?.TryAdd(name, series) == true)
        {
            series.Add(value);
        }

        return series;
    }

    /// <summary>Returns a counter's increase in a period.</summary>
    public double IncreaseOf(string name, double value, TimeSpan period, double atStart = 0) => value - (Follow(name, value, period).Oldest ?? atStart);

    /// <summary>Returns the value that a figure has had at least, throughout a period.</summary>
    public double LowestOf(string name, double value, TimeSpan period) => Math.Min(value, Follow(name, value, period).Lowest);
}
