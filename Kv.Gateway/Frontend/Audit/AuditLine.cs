using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.V3Electionpb;
using Kv.Actors.Protos.V3Lockpb;
using Kv.Gateway.Protos.Kvactorspb;
using Permission = Kv.Actors.Protos.Authpb.Permission;

namespace Kv.Gateway.Audit;

/// <summary>Formats a change as one JSON object: user, address, action and outcome. It never includes a value, a password or a token.</summary>
/// <remarks><code>
///  {"ts":"2026-01-02T03:04:05.678901Z","user":"alice","from":"10.0.0.7:41234","action":"put","key":"app/greeting","revision":17}
///  {"ts":…,"user":"bob","from":…,"action":"txn","changes":[{"action":"put","key":"a"},{"action":"delete-range","key":"b"}],"revision":18}
///  {"ts":…,"user":"bob","from":…,"action":"user-add","name":"carol","error":"etcdserver: permission denied"}
///  {"ts":…,"user":"bob","from":…,"action":"put","path":"/v1/agent/service/register","status":200,"services":["web"],"changes":[…],"revision":19}
///  {"ts":…,"user":"","from":…,"action":"authenticate","name":"bob","error":"etcdserver: authentication failed, invalid user ID or password"}
/// </code>
/// A key that is not valid UTF-8 is written to the field <c>key-base64</c>.
/// </remarks>
internal static class AuditLine
{
    /// <summary>Characters kept of the name in a failed login, and of a service, because a client without permissions can send them.</summary>
    private const int MaxName = 256;

    private static readonly JsonWriterOptions _format = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    /// <summary>The requests that change state. <c>AuditTrailTests</c> checks that every other call only reads.</summary>
    private static readonly Dictionary<Type, Action<Utf8JsonWriter, object>> _requests = new()
    {
        [typeof(PutRequest)] = Of<PutRequest>(Write),
        [typeof(DeleteRangeRequest)] = Of<DeleteRangeRequest>(Write),
        [typeof(TxnRequest)] = Of<TxnRequest>(static (_, _) => { }),                 // described from its response, because only one branch is executed
        [typeof(CompactionRequest)] = Of<CompactionRequest>(static (json, request) => json.WriteNumber("compact-revision", request.Revision)),
        [typeof(LeaseGrantRequest)] = Of<LeaseGrantRequest>(static (json, request) =>
        {
            WriteLease(json, request.ID);
            json.WriteNumber("ttl", request.TTL);
        }),
        [typeof(LeaseRevokeRequest)] = Of<LeaseRevokeRequest>(static (json, request) => WriteLease(json, request.ID)),
        [typeof(MemberAddRequest)] = Of<MemberAddRequest>(static (json, request) =>
        {
            WriteTexts(json, "peer-urls", request.PeerURLs);
            json.WriteBoolean("learner", request.IsLearner);
        }),
        [typeof(MemberRemoveRequest)] = Of<MemberRemoveRequest>(static (json, request) => WriteMember(json, request.ID)),
        [typeof(MemberUpdateRequest)] = Of<MemberUpdateRequest>(static (json, request) =>
        {
            WriteMember(json, request.ID);
            WriteTexts(json, "peer-urls", request.PeerURLs);
        }),
        [typeof(MemberPromoteRequest)] = Of<MemberPromoteRequest>(static (json, request) => WriteMember(json, request.ID)),
        [typeof(MoveLeaderRequest)] = Of<MoveLeaderRequest>(static (json, request) => WriteMember(json, request.TargetID)),
        [typeof(AlarmRequest)] = Of<AlarmRequest>(static (json, request) =>
        {
            json.WriteString("alarm", $"{request.Action} {request.Alarm}".ToLowerInvariant());
            WriteMember(json, request.MemberID);
        }),
        [typeof(DowngradeRequest)] = Of<DowngradeRequest>(static (json, request) =>
            json.WriteString("downgrade", $"{request.Action} {request.Version}".Trim().ToLowerInvariant())),
        [typeof(AuthEnableRequest)] = Of<AuthEnableRequest>(static (_, _) => { }),
        [typeof(AuthDisableRequest)] = Of<AuthDisableRequest>(static (_, _) => { }),
        [typeof(AuthUserAddRequest)] = Of<AuthUserAddRequest>(static (json, request) => json.WriteString("name", request.Name)),
        [typeof(AuthUserDeleteRequest)] = Of<AuthUserDeleteRequest>(static (json, request) => json.WriteString("name", request.Name)),
        [typeof(AuthUserChangePasswordRequest)] = Of<AuthUserChangePasswordRequest>(static (json, request) => json.WriteString("name", request.Name)),
        [typeof(AuthUserGrantRoleRequest)] = Of<AuthUserGrantRoleRequest>(static (json, request) => WriteRole(json, request.User, request.Role)),
        [typeof(AuthUserRevokeRoleRequest)] = Of<AuthUserRevokeRoleRequest>(static (json, request) => WriteRole(json, request.Name, request.Role)),
        [typeof(AuthRoleAddRequest)] = Of<AuthRoleAddRequest>(static (json, request) => json.WriteString("role", request.Name)),
        [typeof(AuthRoleDeleteRequest)] = Of<AuthRoleDeleteRequest>(static (json, request) => json.WriteString("role", request.Role)),
        [typeof(AuthRoleGrantPermissionRequest)] = Of<AuthRoleGrantPermissionRequest>(static (json, request) => Write(json, request.Name, request.Perm)),
        [typeof(AuthRoleRevokePermissionRequest)] = Of<AuthRoleRevokePermissionRequest>(static (json, request) =>
        {
            json.WriteString("role", request.Role);
            WriteRange(json, request.Key, request.RangeEnd);
        }),
        [typeof(LockRequest)] = Of<LockRequest>(static (json, request) =>
        {
            WriteKey(json, "name", request.Name);
            WriteLease(json, request.Lease);
        }),
        [typeof(UnlockRequest)] = Of<UnlockRequest>(static (json, request) => WriteKey(json, "key", request.Key)),
        [typeof(CampaignRequest)] = Of<CampaignRequest>(static (json, request) =>
        {
            WriteKey(json, "name", request.Name);
            WriteLease(json, request.Lease);
        }),
        [typeof(ProclaimRequest)] = Of<ProclaimRequest>(static (json, request) => WriteKey(json, "key", request.Leader?.Key ?? ByteString.Empty)),
        [typeof(ResignRequest)] = Of<ResignRequest>(static (json, request) => WriteKey(json, "key", request.Leader?.Key ?? ByteString.Empty)),
        [typeof(TakeoverSwitchRequest)] = Of<TakeoverSwitchRequest>(static (_, _) => { }),
    };

    /// <summary>Whether requests of a type can change something.</summary>
    public static bool IsRecorded(Type request) => _requests.ContainsKey(request);

    /// <summary>Describes a call.</summary>
    /// <param name="at">When it ended.</param>
    /// <param name="scope">Its user, its client and the changes that the store has applied.</param>
    /// <param name="method">Name of the method, such as <c>UserAdd</c>.</param>
    /// <param name="response">The response; null if the call failed.</param>
    /// <param name="error">Why it failed.</param>
    /// <returns>The line with its line feed; empty if the call changed nothing.</returns>
    public static ReadOnlyMemory<byte> Of(DateTimeOffset at, AuditScope scope, string method, object request, object? response, string? error)
    {
        if (request is AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Get }
            or DowngradeRequest { Action: DowngradeRequest.Types.DowngradeAction.Validate })
        {
            return default;
        }

        var changes = request is TxnRequest txn ? ChangesIn(txn, TxnResponseEncoder.OutlineOf(response)).ToList() : [];
        return request is TxnRequest && changes.Count == 0 ? default : Line(at, scope, KebabCase(method), json =>
        {
            _requests[request.GetType()](json, request);
            if (request is TxnRequest)
            {
                json.WriteStartArray("changes");
                foreach (var change in changes)
                {
                    Write(json, change);
                }

                json.WriteEndArray();
            }

            if (request is LeaseRevokeRequest or LockRequest or CampaignRequest)               // these requests do not name the keys that they change
            {
                WriteChanges(json, [.. scope.Changes.Where(static change => !change.Key.IsEmpty)], scope.Omitted);
            }

            if ((HeaderOf(response)?.Revision ?? scope.Revision) is > 0 and var revision)
            {
                json.WriteNumber("revision", revision);
            }

            if (error is not null)
            {
                json.WriteString("error", error);
            }
        });
    }

    /// <summary>Describes a request of the v2 API or of Consul's API.</summary>
    /// <param name="at">When it ended.</param>
    /// <param name="scope">Its user, its client and the changes that the store has applied.</param>
    /// <param name="path">Without the query, which may contain a value or a token.</param>
    /// <param name="status">The response status; null if the request ended without a response.</param>
    /// <param name="rules">Find the services among the changed keys.</param>
    public static ReadOnlyMemory<byte> OfHttp(DateTimeOffset at, AuditScope scope, string method, string path, int? status, AuditRules rules) =>
        Line(at, scope, method.ToLowerInvariant(), json =>
        {
            json.WriteString("path", path);
            if (status is { } sent)
            {
                json.WriteNumber("status", sent);
            }
            else
            {
                json.WriteString("error", "the request ended without a response");
            }

            var services = scope.Changes.Select(change => rules.ServiceOf(change.Key)).Prepend(scope.Service).OfType<string>().Distinct().ToList();
            if (services.Count > 0)
            {
                WriteTexts(json, "services", services.Select(Shorten));
            }

            if (scope.Targets.Count > 0 && status is not < StatusCodes.Status400BadRequest)
            {
                WriteTargets(json, scope.Targets);
            }

            WriteChanges(json, scope.Changes, scope.Omitted);
            if (scope.Revision > 0)
            {
                json.WriteNumber("revision", scope.Revision);
            }
        });

    /// <summary>Describes a failed login.</summary>
    /// <param name="at">When it failed.</param>
    /// <param name="scope">Its client.</param>
    /// <param name="name">The name that the client sent.</param>
    /// <param name="error">Why it failed.</param>
    public static ReadOnlyMemory<byte> OfLogin(DateTimeOffset at, AuditScope scope, string name, string error) => Line(at, scope, "authenticate", json =>
    {
        json.WriteString("name", Shorten(name));
        json.WriteString("error", error);
    });

    /// <summary>Formats a line whose other fields the caller writes.</summary>
    public static ReadOnlyMemory<byte> Line(DateTimeOffset at, AuditScope scope, string action, Action<Utf8JsonWriter> write)
    {
        var line = new ArrayBufferWriter<byte>(256);
        using (var json = new Utf8JsonWriter(line, _format))
        {
            json.WriteStartObject();
            json.WriteString("ts", at.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.ffffffZ", CultureInfo.InvariantCulture));
            json.WriteString("user", scope.User);
            json.WriteString("from", scope.From);
            json.WriteString("action", action);
            write(json);
            json.WriteEndObject();
        }

        line.Write("\n"u8);
        return line.WrittenMemory;
    }

    private static Action<Utf8JsonWriter, object> Of<T>(Action<Utf8JsonWriter, T> write) => (json, request) => write(json, (T)request);

    private static ResponseHeader? HeaderOf(object? response) => response switch
    {
        PutResponse put => put.Header,
        DeleteRangeResponseEncoder delete => delete.Header,
        TxnResponse txn => txn.Header,
        TxnResponseEncoder txn => txn.Outline.Header,
        LockResponse locked => locked.Header,
        UnlockResponse unlocked => unlocked.Header,
        CampaignResponse campaign => campaign.Header,
        ProclaimResponse proclaimed => proclaimed.Header,
        ResignResponse resigned => resigned.Header,
        _ => null,
    };

    /// <summary>Returns the puts and deletes that a transaction executed; those of both branches if it was refused.</summary>
    private static IEnumerable<RequestOp> ChangesIn(TxnRequest txn, TxnResponse? response)
    {
        IEnumerable<RequestOp> carriedOut = response is null ? txn.Success.Concat(txn.Failure) : response.Succeeded ? txn.Success : txn.Failure;
        return carriedOut.SelectMany((operation, at) => operation.RequestCase switch
        {
            RequestOp.RequestOneofCase.RequestPut or RequestOp.RequestOneofCase.RequestDeleteRange => [operation],
            RequestOp.RequestOneofCase.RequestTxn => ChangesIn(operation.RequestTxn, response?.Responses[at].ResponseTxn),
            _ => (IEnumerable<RequestOp>)[],
        });
    }

    private static void WriteChanges(Utf8JsonWriter json, IReadOnlyList<AuditChange> changes, int omitted)
    {
        if (changes.Count == 0)
        {
            return;
        }

        json.WriteStartArray("changes");
        foreach (var change in changes)
        {
            json.WriteStartObject();
            json.WriteString("action", change.Action);
            if (!change.Key.IsEmpty)
            {
                WriteRange(json, change.Key, change.RangeEnd);
            }

            WriteLease(json, change.Lease);
            if (change.Error is not null)
            {
                json.WriteString("error", change.Error);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (omitted > 0)
        {
            json.WriteNumber("omitted-changes", omitted);
        }
    }

    private static void WriteTargets(Utf8JsonWriter json, IReadOnlyList<(string Kind, string Name)> targets)
    {
        json.WriteStartArray("targets");
        foreach (var (kind, name) in targets)
        {
            json.WriteStartObject();
            json.WriteString(kind, Shorten(name));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static string Shorten(string name) => name.Length <= MaxName ? name : name[..(char.IsLowSurrogate(name[MaxName]) ? MaxName - 1 : MaxName)];

    private static void Write(Utf8JsonWriter json, RequestOp change)
    {
        json.WriteStartObject();
        if (change.RequestPut is { } put)
        {
            json.WriteString("action", "put");
            Write(json, put);
        }
        else
        {
            json.WriteString("action", "delete-range");
            Write(json, change.RequestDeleteRange);
        }

        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, PutRequest request)
    {
        WriteKey(json, "key", request.Key);
        WriteLease(json, request.Lease);
    }

    private static void Write(Utf8JsonWriter json, DeleteRangeRequest request) => WriteRange(json, request.Key, request.RangeEnd);

    private static void Write(Utf8JsonWriter json, string role, Permission? permission)
    {
        json.WriteString("role", role);
        if (permission is not null)
        {
            json.WriteString("permission", permission.PermType.ToString().ToLowerInvariant());
            WriteRange(json, permission.Key, permission.RangeEnd);
        }
    }

    private static void WriteRange(Utf8JsonWriter json, ByteString key, ByteString end)
    {
        WriteKey(json, "key", key);
        if (!end.IsEmpty)
        {
            WriteKey(json, "range-end", end);
        }
    }

    private static void WriteKey(Utf8JsonWriter json, string name, ByteString key)
    {
        if (Utf8.IsValid(key.Span))
        {
            json.WriteString(name, key.Span);
        }
        else
        {
            json.WriteBase64String($"{name}-base64", key.Span);
        }
    }

    /// <summary>Writes a lease id in hexadecimal, as etcdctl shows it; writes nothing for no lease.</summary>
    private static void WriteLease(Utf8JsonWriter json, long lease)
    {
        if (lease != 0)
        {
            json.WriteString("lease", lease.ToString("x", CultureInfo.InvariantCulture));
        }
    }

    private static void WriteMember(Utf8JsonWriter json, ulong member) => json.WriteString("member", new NodeId(member).ToString());

    private static void WriteRole(Utf8JsonWriter json, string user, string role)
    {
        json.WriteString("name", user);
        json.WriteString("role", role);
    }

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    /// <summary>Turns <c>UserAdd</c> into <c>user-add</c>.</summary>
    private static string KebabCase(string name) =>
        string.Concat(
            name.Select(static (letter, at) => char.IsUpper(letter) && at > 0 ? $"-{char.ToLowerInvariant(letter)}" : $"{char.ToLowerInvariant(letter)}"));
}
