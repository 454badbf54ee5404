namespace Kv.Gateway.Tests.Services;

/// <summary>A clock for a node whose leases age only when the test advances it. Timers and the time of day are real.</summary>
/// <remarks>It starts at the real timestamp, by which the gateway checks the age of tokens. Each reading adds one tick.</remarks>
internal sealed class ManualTimestamps : TimeProvider
{
    private long _timestamp = System.GetTimestamp();

    public override long GetTimestamp() => Interlocked.Increment(ref _timestamp);

    public void Advance(TimeSpan time) => Interlocked.Add(ref _timestamp, (long)(time.TotalSeconds * TimestampFrequency));
}
