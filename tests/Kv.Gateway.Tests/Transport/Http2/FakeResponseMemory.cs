using System.Net;
using Kv.Gateway.Http2;

namespace Kv.Gateway.Tests.Http2;

/// <summary>An account for a transport without a member.</summary>
internal sealed class FakeResponseMemory(Func<long> limit) : ResponseMemory
{
    private long _held;
    private int _refusals;

    public override long Limit => limit();

    public override long Held => Volatile.Read(ref _held);

    public override long Excess => ExcessBytes;

    public long ExcessBytes { get; init; } = long.MaxValue;

    public override bool IsExhausted => HasUncountedMemory;

    public bool HasUncountedMemory { get; init; }

    /// <summary>The number of refusals and evictions.</summary>
    public int Refusals => Volatile.Read(ref _refusals);

    public override void Hold(long bytes) => Interlocked.Add(ref _held, bytes);

    public override void ReportRefusal(EndPoint? client) => Interlocked.Increment(ref _refusals);

    public override void ReportEviction(EndPoint? client) => Interlocked.Increment(ref _refusals);
}
