namespace Kv.Load.Figures;

/// <summary>When a put was due and when it was acknowledged, in seconds since the start of its load.</summary>
internal readonly record struct TimedPut(double Due, double Done)
{
    /// <summary>The latency, including all waiting and all attempts.</summary>
    public double Milliseconds => (Done - Due) * 1000;
}
