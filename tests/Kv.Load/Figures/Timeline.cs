namespace Kv.Load.Figures;

/// <summary>The puts of one server, and the events among them in order of time.</summary>
internal sealed record Timeline(string Server, IReadOnlyList<TimedPut> Puts, IReadOnlyList<TimelineEvent> Events)
{
    /// <summary>The time that one point of the chart covers.</summary>
    public const double IntervalSeconds = 0.25;

    /// <summary>The middle of each interval, and the slowest of the puts that were due in it.</summary>
    public IEnumerable<(double Seconds, double Milliseconds)> SlowestPerInterval() => Puts
        .GroupBy(static put => Math.Floor(put.Due / IntervalSeconds))
        .OrderBy(static interval => interval.Key)
        .Select(static interval => ((interval.Key + 0.5) * IntervalSeconds, interval.Max(static put => put.Milliseconds)));

    /// <summary>The milliseconds of the slowest put that was acknowledged between the start of an event and that of the next; NaN if none was.</summary>
    public double SlowestAfter(TimelineEvent happened)
    {
        var until = Events.FirstOrDefault(next => next.Start > happened.Start)?.Start ?? double.PositiveInfinity;
        var during = Puts.Where(put => put.Done >= happened.Start && put.Done < until);
        return during.Select(static put => put.Milliseconds).DefaultIfEmpty(double.NaN).Max();
    }
}
