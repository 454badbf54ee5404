namespace Kv.Actors.Metrics;

/// <summary>The last, smallest and largest of a series of non-negative numbers; each is -1 before the first.</summary>
/// <remarks>Any thread may use it. Concurrent calls may overwrite each other's extreme, which costs less than a lock.</remarks>
internal sealed class Extremes
{
    private const long None = -1;

    public long Last { get; private set; } = None;

    public long Min { get; private set; } = None;

    public long Max { get; private set; } = None;

    public void Record(long value)
    {
        Last = value;
        if (value < Min || Min == None)
        {
            Min = value;
        }

        if (value > Max)
        {
            Max = value;
        }
    }

    public void Reset() => Last = Min = Max = None;
}
