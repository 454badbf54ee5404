using System.Diagnostics;
using System.Text.Json;
using Grpc.Core;
using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Commands.ClusterStatus;

/// <summary>Asks all endpoints at once, so that their timeouts do not add up, and merges their reports.</summary>
internal sealed class StatusClient(EtcdClientOptions connection, bool wantsBundle)
{
    private const string NotFound = "it has neither this command nor the web UI; give the HTTP client URL of a member of KvActors 0.4.0 or later";

    private const string Closed = "a member closes new connections if it rejects the client's certificate, or is out of file handles: see its log";

    private const string Refused = "if the member has stopped, ask another with --endpoints, or read the last line of its log; "
        + "if it runs, check its --listen-client-urls";

    /// <summary>Explanations for errors that have a text.</summary>
    private static readonly (string Text, string Hint)[] _hints =
        [("ended prematurely", Closed), ("reset by peer", Closed), ("Connection refused", Refused)];

    /// <exception cref="RpcException">No endpoint has sent a report.</exception>
    public async Task<StatusReport> AskAsync(IReadOnlyList<Uri> endpoints)
    {
        var answers = await Task.WhenAll(endpoints.Select(TryAskAsync)).ConfigureAwait(false);
        var reports = answers.Select(static answer => answer.Report).OfType<StatusReport>().ToList();
        var errors = answers.Select(static answer => answer.Error).OfType<string>().ToList();
        if (reports.MaxBy(Rank) is not { } best)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, string.Join("; ", errors)));
        }

        var foreign = answers.Where(answer => answer.Report is { } report && report.Cluster != best.Cluster);
        errors.AddRange(foreign.Select(static answer => $"{answer.Endpoint.Authority} belongs to another cluster"));
        var failed = errors.Select(static error => new Finding(
            "endpoint-failed", Severity.Warning, $"{error.TrimEnd('.')}.", "If the member is running, check --endpoints and the way to its client port."));
        var own = reports.FindAll(report => report.Cluster == best.Cluster);
        var merged = ReportMerger.Merge(best, own);
        var findings = ReportMerger.FindSplits(best, own).Concat(merged.Findings).Concat(failed);
        return merged with { Findings = [.. findings.OrderByDescending(static finding => finding.Severity)] };
    }

    /// <summary>Prefers the side of a partition that has the leader, and a member that has this command.</summary>
    private static (bool HasLeader, int Limits, int Answers) Rank(StatusReport report) => (
        report.Members.Any(static member => member.State == "leader"),
        report.Limits.Count,
        report.Members.Count(static member => member.Version is not null));

    private static StatusReport? Read(string line) => JsonSerializer.Deserialize(line, StatusWire.Default.StatusReport);

    private async Task<Answer> TryAskAsync(Uri endpoint)
    {
        try
        {
            return new Answer(endpoint, await AskAsync(endpoint).ConfigureAwait(false), Error: null);
        }
        catch (RpcException failure)
        {
            var place = failure.StatusCode == StatusCode.Unavailable ? "" : $"{endpoint.Authority}: ";
            var error = place + failure.Status.Detail;
            var hint = _hints.FirstOrDefault(known => error.Contains(known.Text, StringComparison.Ordinal)).Hint;
            return new Answer(endpoint, Report: null, hint is null ? error : $"{error.TrimEnd('.')} ({hint})");
        }
    }

    private async Task<StatusReport> AskAsync(Uri endpoint)
    {
        var started = Stopwatch.GetTimestamp();
        var login = connection.User.Length > 0 ? new CommandLogin(connection.User, connection.Password) : null;
        var query = JsonSerializer.SerializeToUtf8Bytes(new StatusQuery(login, wantsBundle), StatusWire.Default.StatusQuery);
        try
        {
            return await CallAsync(StatusWire.Path, prepare: null, Read).ConfigureAwait(false);
        }
        catch (RpcException failure) when (failure.Status.Detail.EndsWith(NotFound, StringComparison.Ordinal))
        {
            return await CallAsync(ReleasedOverview.Path, ReleasedOverview.Prepare, ReleasedOverview.Read).ConfigureAwait(false);
        }

        async Task<StatusReport> CallAsync(string path, Action<HttpRequestMessage>? prepare, Func<string, StatusReport?> read)
        {
            var left = connection.RequestTimeout - Stopwatch.GetElapsedTime(started);
            var options = connection with { User = "", RequestTimeout = left > TimeSpan.Zero ? left : TimeSpan.Zero };
            using var client = new CommandClient([endpoint], options, static _ => { }, NotFound) { Prepare = prepare };
            return await client.CallAsync(path, query, read).ConfigureAwait(false);
        }
    }

    private sealed record Answer(Uri Endpoint, StatusReport? Report, string? Error);
}
