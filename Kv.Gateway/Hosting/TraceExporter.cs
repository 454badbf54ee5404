using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Kv.Gateway.Hosting;

/// <summary>Sends the spans of calls to a collector with OpenTelemetry's exporter. OpenTelemetry is loaded only when tracing is on.</summary>
internal static class TraceExporter
{
    private const double Million = 1_000_000;

    /// <summary>Starts to listen for spans. Disposing sends the last ones.</summary>
    public static IDisposable Start(TracingOptions options) => Sdk.CreateTracerProviderBuilder()
        .SetResourceBuilder(ResourceBuilder.CreateEmpty().AddTelemetrySdk().AddService(
            options.ServiceName, autoGenerateServiceInstanceId: false, serviceInstanceId: options.InstanceId.Length > 0 ? options.InstanceId : null))
        .SetSampler(new ParentBasedSampler(new TraceIdRatioBasedSampler(options.RatePerMillion / Million)))
        .AddSource(CallSpan.SourceName)
        .AddOtlpExporter(exporter => (exporter.Endpoint, exporter.Protocol) = (options.Collector, OtlpExportProtocol.Grpc))
        .Build();
}
