namespace Kv.Load.Figures;

/// <summary>Something that was done to a cluster under load. Times are seconds since the start of the load.</summary>
internal sealed record TimelineEvent(string Name, double Planned, double Start, double End)
{
    /// <summary>Whether the previous event delayed it by enough to show in the chart.</summary>
    public bool IsLate => Start > Planned + 0.5;
}
