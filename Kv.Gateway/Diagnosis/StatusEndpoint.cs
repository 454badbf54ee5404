using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Gateway.Audit;
using Kv.Gateway.Auth;
using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Grpc;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>Answers <c>kvactors status</c>. It checks the user against this member's own state, as a serializable read does.</summary>
internal sealed class StatusEndpoint(ProtocolContext context, MemberReports reports, ClusterDiagnosis diagnosis)
{
    private const int MaxBodyBytes = 16 * 1024;

    /// <summary>Concurrent requests share one round of reports.</summary>
    private readonly CachedResult<MemberReport[]> _reports =
        new(() => reports.AskAsync(new MemberFiguresRequest { ChecksNow = true }), TimeSpan.FromTicks(1), context.Clock);

    public async Task AnswerAsync(HttpContext http)
    {
        try
        {
            var report = await ReportAsync(http).ConfigureAwait(false);
            await CommandHttp.SendLineAsync(http, JsonSerializer.SerializeToUtf8Bytes(report, StatusWire.Default.StatusReport)).ConfigureAwait(false);
        }
        catch (RpcException refused)
        {
            await CommandHttp.RefuseAsync(http, refused.Status).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is OperationCanceledException or IOException && http.RequestAborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected
        }
    }

    private async Task<StatusReport> ReportAsync(HttpContext http)
    {
        var query = await CommandHttp.ReadAsync(http, StatusWire.Default.StatusQuery, MaxBodyBytes).ConfigureAwait(false);
        var node = context.Node();
        var root = node.PublishedState.Current;
        var caller = await FindCallerAsync(http, query.Login, root).ConfigureAwait(false);
        var denial = caller.Ok ? root.CheckAdmin(new AuthCaller(caller.Value.User, root.Auth.Revision)) : caller.Error;
        var isAdmin = denial == KvError.None;
        if (query.Bundle && !isAdmin)
        {
            throw new RpcException(new Status(StatusCode.PermissionDenied, $"a bundle needs a user with the role root: {ErrorMap.Text(denial)}"));
        }

        var asked = query.Bundle ? reports.AskAsync(new MemberFiguresRequest { Bundle = true, ChecksNow = true }) : _reports.GetAsync();
        var facts = diagnosis.FactsOf(await asked.ConfigureAwait(false));
        var findings = await diagnosis.FindAsync(facts, caller.Value?.User, isAdmin).ConfigureAwait(false);
        return StatusReport.Of($"{node.Status.Cluster}", node.Status.Self, facts, findings, isAdmin);
    }

    /// <summary>Returns an error for a caller who is no user, and so sees only the health of the members.</summary>
    /// <exception cref="RpcException">The password or the token is wrong.</exception>
    private async Task<Outcome<Principal>> FindCallerAsync(HttpContext http, CommandLogin? login, StoreRoot root)
    {
        var credentials = login is null ? Credentials.Of(http) : new Credentials { Login = (login.Name, login.Password) };
        var found = await context.Authenticator.FindAsync(credentials, root, http).ConfigureAwait(false);
        if (found.Error == KvError.AuthFailed && login is not null)
        {
            await context.Audited(request => RecordRefusal(request, login.Name))(http).ConfigureAwait(false);
        }

        return found.Error is KvError.AuthFailed or KvError.InvalidAuthToken or KvError.RequestTooManyRequests ? throw ErrorMap.Exception(found.Error) : found;
    }

    private static Task RecordRefusal(HttpContext http, string user)
    {
        AuditScope.Current?.LoginRefused(user);
        http.Response.StatusCode = StatusCodes.Status400BadRequest;
        return Task.CompletedTask;
    }
}
