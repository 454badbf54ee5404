namespace Kv.Actors.Replication;

/// <summary>Round-trip times of the pings that a member has answered.</summary>
/// <param name="Count">Number of them.</param>
/// <param name="Last">The last one.</param>
/// <param name="Least">The shortest.</param>
/// <param name="Most">The longest.</param>
/// <param name="Average">Their mean.</param>
/// <param name="Squares">Sum of their squared distances from the mean, in square milliseconds (Welford's method).</param>
public sealed record PeerLatency(long Count, TimeSpan Last, TimeSpan Least, TimeSpan Most, TimeSpan Average, double Squares)
{
    /// <summary>The value before any ping was answered.</summary>
    public static readonly PeerLatency None = new(0, TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero, 0);

    /// <summary>The standard deviation of the round trips.</summary>
    public TimeSpan StandardDeviation => TimeSpan.FromMilliseconds(Count == 0 ? 0 : Math.Sqrt(Squares / Count));

    /// <summary>Adds a round trip.</summary>
    public PeerLatency With(TimeSpan took)
    {
        var distance = took - Average;
        var average = Average + (distance / (Count + 1));
        return new PeerLatency(
            Count + 1, took, Count == 0 || took < Least ? took : Least, took > Most ? took : Most, average,
            Squares + (distance.TotalMilliseconds * (took - average).TotalMilliseconds));
    }
}
