using System.Net;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Gateway.Http2;
using Kv.Gateway.Logging;

namespace Kv.Gateway;

/// <summary>Charges the transports' data to the member's <see cref="MemoryAccount"/>.</summary>
internal sealed class TransitMemory(Func<KvNode> node, ILogger log) : ResponseMemory
{
    public const string Name = "response-bytes";

    private readonly LogRateLimiter _evictionLines = new(TimeProvider.System, burst: 1, TimeSpan.FromMinutes(1));

    public override long Limit => node().Memory.MaxTransitBytes;

    public override long Held => node().Memory.TransitBytes;

    public override long Excess => node().Memory.TransitExcessBytes;

    public override bool IsExhausted => node().Memory.IsExhausted;

    public override void Hold(long bytes) => node().Memory.AddTransitBytes(bytes);

    public override void ReportRefusal(EndPoint? client) =>
        node().Refusals.Report(Name, node().Settings.Clients.ResponseBytes is null ? MemoryAccount.Setting : "kv.limits.response-bytes", $"{client}");

    public override void ReportEviction(EndPoint? client)
    {
        node().Refusals.Count(Name);
        if (_evictionLines.TryTake(out var unlogged))
        {
            log.ClientEvicted($"{client}", unlogged + 1);
        }
    }
}
