using System.Globalization;
using System.Text;
using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Undo;
using Kv.Gateway.Audit;
using Kv.Gateway.CommandEndpoints;

namespace Kv.Gateway.Undo;

/// <summary>Reads the requests of an undo and streams its responses, in the format of <see cref="UndoWire"/>.</summary>
internal sealed class UndoEndpoints(ProtocolContext context, UndoService undo)
{
    private const int MaxBodyBytes = 1 << 20, MaxAuditTargets = 100;

    /// <summary>Interval of progress lines. They let a client tell a long undo from a dead member, and keep proxies from closing the connection.</summary>
    private static readonly TimeSpan _progressInterval = TimeSpan.FromSeconds(1);

    private delegate Task<AdapterResult<UndoReport>> Call(IStoreCaller caller, UndoRequest request, UndoScope scope, UndoTally tally);

    public Task PreviewAsync(HttpContext http) => AnswerAsync(http, isWriting: false, async (caller, request, scope, tally) =>
    {
        var preview = await undo.PreviewAsync(caller, scope, request.To ?? "", tally).ConfigureAwait(false);
        return preview.Ok ? UndoReports.Of(preview.Value, tally) : preview.Error;
    });

    public Task ApplyAsync(HttpContext http) => AnswerAsync(http, isWriting: true, async (caller, request, scope, tally) =>
    {
        AuditScope.Current?.Targets = [.. Targets("prefix", request.Prefixes).Concat(Targets("key", request.Keys)).Take(MaxAuditTargets)];
        if (request.Plan is not { } plan || !ulong.TryParse(plan.Cluster, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var cluster))
        {
            return new UndoError(UndoErrorKind.Invalid, "the request lacks the plan of a preview");
        }

        var applied = await undo.ApplyAsync(caller, scope, new UndoPlan(cluster, plan.To, plan.Revision, plan.Checksum), tally).ConfigureAwait(false);
        return applied.Ok ? UndoReports.Of(applied.Value, tally) : applied.Error;
    });

    private static IEnumerable<(string, string)> Targets(string kind, IReadOnlyList<byte[]>? keys) =>
        (keys ?? []).Select(key => (kind, Encoding.UTF8.GetString(key)));

    /// <summary>Sends an error: as the response, or as its last line if it has started.</summary>
    private static Task RefuseAsync(HttpContext http, Status status) => http.Response.HasStarted
        ? SendAsync(http, new UndoLine(Error: new CommandFailure((int)status.StatusCode, status.Detail)))
        : CommandHttp.RefuseAsync(http, status);

    private static Task SendAsync(HttpContext http, UndoLine line) =>
        CommandHttp.SendLineAsync(http, JsonSerializer.SerializeToUtf8Bytes(line, UndoWire.Default.UndoLine));

    private static async Task<AdapterResult<UndoRequest>> ReadAsync(HttpContext http)
    {
        if (await CommandHttp.ReadBodyAsync(http, MaxBodyBytes).ConfigureAwait(false) is not { } body)
        {
            return new UndoError(UndoErrorKind.Invalid, $"the request exceeds {MaxBodyBytes} bytes: select fewer prefixes and keys");
        }

        try
        {
            return JsonSerializer.Deserialize(body.Span, UndoWire.Default.UndoRequest) switch
            {
                null => new UndoError(UndoErrorKind.Invalid, "the request is null"),
                { Limit: < 0 or > UndoWire.MaxLimit } => new UndoError(UndoErrorKind.Invalid, $"the limit must be between 0 and {UndoWire.MaxLimit}"),
                var request when (request.Prefixes ?? []).Concat(request.Keys ?? []).Any(static key => key is null) =>
                    new UndoError(UndoErrorKind.Invalid, "a prefix or key is null"),
                var request => request,
            };
        }
        catch (JsonException wrong)
        {
            return new UndoError(UndoErrorKind.Invalid, $"the request is not valid at {wrong.Path}");
        }
    }

    private async Task AnswerAsync(HttpContext http, bool isWriting, Call call)
    {
        try
        {
            if (await RunAsync(http, isWriting, call).ConfigureAwait(false) is { } status)
            {
                await RefuseAsync(http, status).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (failure is OperationCanceledException or IOException && http.RequestAborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected
        }
    }

    /// <returns>The error; null if the report has been sent.</returns>
    private async Task<Status?> RunAsync(HttpContext http, bool isWriting, Call call)
    {
        var request = await ReadAsync(http).ConfigureAwait(false);
        var scope = request.Ok ? UndoScope.Create(request.Value.Prefixes ?? [], request.Value.Keys ?? [], request.Value.All) : request.Error;
        if (!scope.Ok)
        {
            return UndoReports.StatusOf(scope.Error);
        }

        using var ended = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, context.Stopping);
        var tally = new UndoTally(request.Value!.Limit);
        var running = call(new CommandCaller(http, context, ended.Token), request.Value, scope.Value, tally);
        AdapterResult<UndoReport> report;
        try
        {
            while (!await EndsSoonAsync(running).ConfigureAwait(false))
            {
                await SendAsync(http, new UndoLine(UndoReports.Progress(tally, isWriting))).ConfigureAwait(false);
            }

            report = await running.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (context.Stopping.IsCancellationRequested)
        {
            report = KvError.Stopped;
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await ((Task)running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);       // so that the audit line has the last transaction
        }

        if (report.Ok)
        {
            await SendAsync(http, new UndoLine(report.Value)).ConfigureAwait(false);
            return null;
        }

        var status = UndoReports.StatusOf(report.Error);
        return isWriting && tally.Writes > 0 ? new Status(status.StatusCode, $"{status.Detail} (after {tally.Writes} keys were written)") : status;
    }

    private async Task<bool> EndsSoonAsync(Task running)
    {
        await running.WaitAsync(_progressInterval, context.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        return running.IsCompleted;
    }
}
