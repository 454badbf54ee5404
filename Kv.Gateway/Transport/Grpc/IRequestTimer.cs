namespace Kv.Gateway.Grpc;

/// <summary>Records the duration of requests.</summary>
internal interface IRequestTimer
{
    /// <summary>Records a request that began at a <see cref="System.Diagnostics.Stopwatch"/> timestamp.</summary>
    void Record(bool succeeded, long started);
}
