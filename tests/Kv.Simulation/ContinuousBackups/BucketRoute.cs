namespace Kv.Simulation.ContinuousBackups;

/// <summary>The fault that affects the requests of a machine.</summary>
internal enum BucketFault
{
    /// <summary>They take up to 60 ms.</summary>
    None,

    /// <summary>They fail at once.</summary>
    Unreachable,

    /// <summary>They time out, and have no effect.</summary>
    Hangs,

    /// <summary>They take seconds before and after their effect.</summary>
    Slow,

    /// <summary>Half of them fail, before or after their effect.</summary>
    Flaky,
}

/// <summary>The state of the connection from a machine to the bucket.</summary>
internal sealed class BucketRoute
{
    public BucketFault Fault { get; set; }

    /// <summary>The time at which the last request that met a fault ends.</summary>
    public long DisturbedUntil { get; set; }

    /// <summary>Whether there is no fault, and no request still suffers from one.</summary>
    public bool IsHealthy(long now) => Fault == BucketFault.None && now > DisturbedUntil;
}
