namespace Kv.Gateway.Config;

/// <summary>Settings for tracing gRPC calls.</summary>
/// <param name="Collector">URL of a collector that speaks OTLP over gRPC.</param>
/// <param name="ServiceName">Name of this service in the traces.</param>
/// <param name="InstanceId">Id of this process in the traces; empty for none.</param>
/// <param name="RatePerMillion">Calls per million that are sampled even though the client did not request a trace.</param>
public sealed record TracingOptions(Uri Collector, string ServiceName, string InstanceId, long RatePerMillion)
{
    private const long Million = 1_000_000;

    /// <summary>Reads the flags.</summary>
    /// <param name="flags">All flags.</param>
    /// <param name="options">The result; null when nothing is traced.</param>
    /// <returns>Null on success; otherwise the error.</returns>
    internal static string? Read(FlagValues flags, out TracingOptions? options)
    {
        options = null;
        if (!flags.IsTrue("enable-distributed-tracing"))
        {
            return null;
        }

        var (rate, address) = (flags.Number("distributed-tracing-sampling-rate"), flags.Text("distributed-tracing-address"));
        if (!Uri.TryCreate($"http://{address}", UriKind.Absolute, out var collector) || collector.PathAndQuery != "/")
        {
            return $"--distributed-tracing-address must be HOST:PORT (set to {address})";
        }

        options = new TracingOptions(collector, flags.Text("distributed-tracing-service-name"), flags.Text("distributed-tracing-instance-id"), rate);
        return rate < 0 ? "tracing sampling rate must be positive" : rate > Million ? $"tracing sampling rate must be less than {Million}" : null;
    }
}
