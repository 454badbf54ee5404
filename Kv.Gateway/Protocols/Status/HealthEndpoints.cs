using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Gateway.Grpc;
using Kv.Gateway.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Gateway.Http;

/// <summary>Serves <c>/health</c>, <c>/livez</c> and <c>/readyz</c> with etcd's bodies, headers and methods. None needs a token.</summary>
public sealed class HealthEndpoints
{
    /// <summary>The reason that <c>/health</c> gives without a leader.</summary>
    internal const string NoLeader = "RAFT NO LEADER";

    private readonly INodeProbe _probe;
    private readonly NodeMetrics _metrics;
    private readonly ILogger _log;
    private readonly LogRateLimiter _lines = new(TimeProvider.System);
    private readonly Check[] _live, _ready;

    /// <summary>Creates the pages of the node behind <paramref name="probe"/>.</summary>
    public HealthEndpoints(INodeProbe probe, NodeMetrics metrics, ILogger log)
    {
        (_probe, _metrics, _log) = (probe, metrics, log);
        var serializable = new Check("serializable_read", c => Read(serializable: true, c));
        _live = [serializable];
        _ready =
        [
            new Check("data_corruption", _ => new(_probe.Alarms.Contains("CORRUPT") ? "alarm activated: CORRUPT" : null)),
            serializable,
            new Check("linearizable_read", c => Read(serializable: false, c)),
            new Check("non_learner", _ => new(_probe.IsLearner ? "not supported for learner" : null)),
        ];
    }

    /// <summary>Returns the logger, or a null logger above the rate limit: these pages need no authentication, so a client could flood the log.</summary>
    private ILogger TakeLine() => _lines.TryTake(out _) ? _log : NullLogger.Instance;

    /// <summary>A named check. It returns the problem, or null.</summary>
    private sealed record Check(string Name, Func<CancellationToken, ValueTask<string?>> Run);

    /// <summary>
    /// Serves <c>/health</c>: alarms, then a known leader, then a read. <c>?exclude=NOSPACE</c> ignores an alarm (repeatable),
    /// <c>?serializable=true</c> checks this member alone.
    /// </summary>
    public async Task Health(HttpContext context)
    {
        if (!TextResponses.IsGet(context, out var refusal))
        {
            await refusal;
            return;
        }

        var query = context.Request.Query;
        var serializable = query["serializable"] == "true";
        var reason = await UnhealthyReason(query["exclude"].ToHashSet(StringComparer.Ordinal), serializable, context.RequestAborted);
        if (reason is null)
        {
            _metrics.HealthSuccesses.Add();
            await TextResponses.Write(context, 200, TextResponses.Text, "{\"health\":\"true\",\"reason\":\"\"}");
            return;
        }

        _metrics.HealthFailures.Add();
        var json = JsonEncodedText.Encode(reason, JavaScriptEncoder.UnsafeRelaxedJsonEscaping);        // as Go does
        await TextResponses.Write(context, 503, TextResponses.Text, $"{{\"health\":\"false\",\"reason\":\"{json}\"}}\n", noSniff: true);
    }

    /// <summary>Serves <c>/livez</c> and <c>/livez/CHECK</c>.</summary>
    public Task Live(HttpContext context) => Run(context, "livez", _live);

    /// <summary>Serves <c>/readyz</c> and <c>/readyz/CHECK</c>.</summary>
    public Task Ready(HttpContext context) => Run(context, "readyz", _ready);

    private async ValueTask<string?> UnhealthyReason(HashSet<string?> excluded, bool serializable, CancellationToken cancelled)
    {
        foreach (var alarm in _probe.Alarms)
        {
            if (!excluded.Contains(alarm))
            {
                var reason = alarm is "NOSPACE" or "CORRUPT" ? $"ALARM {alarm}" : "ALARM UNKNOWN";
                TakeLine().HealthFalseAlarm(alarm);
                return reason;
            }
        }

        if (!serializable && !_probe.HasLeader && _probe.DiskStall == TimeSpan.Zero)
        {
            TakeLine().HealthFalseNoLeader();
            return NoLeader;
        }

        if (await Read(serializable, cancelled) is { } error)
        {
            TakeLine().HealthFalseRead(error);
            return $"RANGE ERROR:{error}";
        }

        return null;
    }

    private async ValueTask<string?> Read(bool serializable, CancellationToken cancelled)
    {
        // A stalled disk does not fail the serializable check of /livez, because a restart would not help.
        if (!serializable && _probe.DiskStall is { Ticks: > 0 } stall)
        {
            return string.Create(CultureInfo.InvariantCulture, $"the disk has not answered for {stall.TotalSeconds:0} s");
        }

        try
        {
            var error = await _probe.ReadAsync(serializable, cancelled);
            var isBusyCopying = serializable && error == KvError.TakeoverCopying;      // /livez must pass: a restart would repeat the whole copy
            return error == KvError.None || isBusyCopying ? null : ErrorMap.Text(error);
        }
        catch (OperationCanceledException)
        {
            return "context canceled";
        }
    }

    /// <summary>Runs the check that the path names, or else all of a page's checks that are not excluded.</summary>
    private async Task Run(HttpContext context, string page, Check[] checks)
    {
        var check = context.Request.Path.Value![(page.Length + 1)..];       // nothing, or "/" and a name
        if (check.Length > 0)
        {
            checks = [.. checks.Where(c => c.Name == check[1..])];
            if (checks.Length == 0)
            {
                await TextResponses.UnknownPath(context);
                return;
            }
        }

        if (!TextResponses.IsGet(context, out var refusal))
        {
            await refusal;
            return;
        }

        if (check.Length == 0)
        {
            var excluded = context.Request.Query["exclude"].ToHashSet(StringComparer.Ordinal);
            foreach (var name in excluded.Where(n => checks.All(c => c.Name != n)))
            {
                TakeLine().HealthCheckNotExcludable(name ?? "");
            }

            checks = [.. checks.Where(c => !excluded.Contains(c.Name))];
        }

        var lines = new StringBuilder();
        var failed = false;
        foreach (var (name, run) in checks)
        {
            var problem = await run(context.RequestAborted);
            lines.Append(problem is null ? $"[+]{name} ok\n" : $"[-]{name} failed: {problem}\n");
            failed |= problem is not null;
            _metrics.HealthCheck.With(page, name).Set(problem is null);
            _metrics.HealthChecks.With(page, name, problem is null ? "success" : "error").Add();
        }

        if (failed)
        {
            TakeLine().HealthCheckFailed($"/{page}", lines.ToString());
            await TextResponses.Write(context, 503, TextResponses.Text, $"{lines}\n", noSniff: true);
            return;
        }

        var verbose = context.Request.Query.ContainsKey("verbose");
        await TextResponses.Write(context, 200, TextResponses.Text, verbose ? $"{lines}ok\n" : "ok\n", noSniff: true);
    }
}
