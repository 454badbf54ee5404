using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Actors.Metrics;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Audit;
using Kv.Gateway.Config;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.Ui;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Audit;

public sealed class AuditTrailTests : IDisposable
{
    private const string Secret = "SECRET";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-audit-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Calls that change nothing, or only the service's own state. A new call belongs here or among the requests of <see cref="AuditLine"/>.</summary>
    private static readonly string[] _reads =
    [
        "Range", "RangeStream", "Watch", "LeaseKeepAlive", "LeaseTimeToLive", "LeaseLeases", "MemberList", "Status", "Hash", "HashKV", "Snapshot", "Defragment",
        "AuthStatus", "Authenticate", "UserGet", "UserList", "RoleGet", "RoleList", "Leader", "Observe", "Check", "List",
    ];

    [Fact]
    public void Every_call_is_recorded_or_known_to_change_nothing()
    {
        var calls = EtcdProtocol.Descriptors().SelectMany(static service => service.Methods).ToList();
        Assert.True(calls.Count > 40);
        Assert.Equal(
            [], calls.Where(static call => !AuditLine.IsRecorded(call.InputType.ClrType) && !_reads.Contains(call.Name)).Select(static call => call.FullName));
        Assert.Equal(
            [], calls.Where(static call => AuditLine.IsRecorded(call.InputType.ClrType) && _reads.Contains(call.Name)).Select(static call => call.FullName));
    }

    [Fact]
    public async Task Changes_are_recorded_with_user_and_address_and_without_values()
    {
        var file = Path.Combine(_folder, "audit.log");
        await using (var node = new AuthHost("kv.auth.bcrypt-cost = 4", $"--audit-log-path={file}"))
        {
            await node.InitializeAsync();
            await node.Kv.PutAsync(new PutRequest { Key = B("before"), Value = B(Secret) });
            var (root, alice) = (await node.RootAsync(), await node.AddUserAsync("alice", "a/"));
            await node.Auth.UserAddAsync(new AuthUserAddRequest { Name = "carol", Password = Secret }, root);
            await node.Kv.PutAsync(new PutRequest { Key = B("a/\"1\""), Value = B(Secret) }, alice);
            await node.Kv.RangeAsync(new RangeRequest { Key = B("a/") }, alice);
            await node.Kv.TxnAsync(Txn(new RequestOp { RequestRange = new RangeRequest { Key = B("a/") } }), alice);
            await node.Kv.TxnAsync(Txn(new RequestOp { RequestTxn = Txn(Put("a/2"), Delete("a/3", "a/9")) }), alice);
            await Assert.ThrowsAsync<RpcException>(async () => await node.Kv.PutAsync(new PutRequest { Key = B("b"), Value = B(Secret) }, alice));
        }

        var text = await File.ReadAllTextAsync(file);
        Assert.DoesNotContain(Secret, text, StringComparison.Ordinal);
        var lines = text.TrimEnd('\n').Split('\n').Select(static line => JsonNode.Parse(line)!.AsObject()).ToList();
        Assert.All(lines, static line => Assert.StartsWith("127.0.0.1:", (string)line["from"]!, StringComparison.Ordinal));
        Assert.Equal(("", "put", "before"), ((string)lines[0]["user"]!, (string)lines[0]["action"]!, (string)lines[0]["key"]!));
        Assert.Contains(lines, static line => (string)line["action"]! == "auth-enable");
        Assert.Contains(lines, static line => (string)line["user"]! == "root" && (string)line["action"]! == "user-add" && (string?)line["name"] == "carol");
        Assert.Equal(
            [
                """{"user":"alice","action":"put","key":"a/\"1\"","revision":3}""",
                """{"user":"alice","action":"txn","changes":[{"action":"put","key":"a/2"},"""
                    + """{"action":"delete-range","key":"a/3","range-end":"a/9"}],"revision":4}""",
                """{"user":"alice","action":"put","key":"b","error":"etcdserver: permission denied"}""",
            ],
            lines[^3..].Select(static line => WithoutTimeAndPlace(line)));
    }

    [Fact]
    public async Task Changes_over_json_and_the_v2_api_are_recorded_too()
    {
        var file = Path.Combine(_folder, "audit.log");
        await using (var node = new AuthHost("", $"--audit-log-path={file}", "--enable-v2"))
        {
            await node.InitializeAsync();
            using var http = new HttpClient { BaseAddress = new Uri($"http://{node.Endpoint}") };
            using var json = await http.PostAsync(new Uri("/v3/kv/put", UriKind.Relative), new StringContent("""{"key":"/w==","value":"U0VDUkVU"}"""));
            using var v2 = await http.PutAsync(new Uri($"/v2/keys/old?value={Secret}", UriKind.Relative), null);
            using var read = await http.GetAsync(new Uri("/v2/keys/old", UriKind.Relative));
        }

        var lines = (await File.ReadAllLinesAsync(file)).Select(static line => WithoutTimeAndPlace(JsonNode.Parse(line)!.AsObject()));
        Assert.Equal(
            [
                """{"user":"","action":"put","key-base64":"/w==","revision":2}""",
                """{"user":"","action":"put","path":"/v2/keys/old","status":201,"changes":["""
                    + """{"action":"put","key":"\u0000v2/old"},{"action":"put","key":"\u0000v2!"}],"revision":3}""",
            ],
            lines);
    }

    [Fact]
    public async Task Locks_revocations_failed_logins_and_the_web_ui_are_recorded_with_their_keys()
    {
        var file = Path.Combine(_folder, "audit.log");
        await using (var node = new AuthHost("kv.auth.bcrypt-cost = 4", $"--audit-log-path={file}"))
        {
            await node.InitializeAsync();
            await Assert.ThrowsAsync<RpcException>(() => node.LoginAsync("early", Secret));                      // auth is off
            var alice = await node.AddUserAsync("alice", "a/");
            await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 0x1f, TTL = 100 }, alice);
            await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 0x2f, TTL = 100 }, alice);
            using var page = new UiClient(node.Endpoint, alice);
            await page.AskAsync("v3/lock/lock", """{"name":"YS9t","lease":31}""");
            await page.AskAsync("v3/election/campaign", """{"name":"YS9l","lease":31,"value":"U0VDUkVU"}""");
            await node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 0x1f }, alice);
            await node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 0x2f }, alice);
            await Assert.ThrowsAsync<RpcException>(() => node.LoginAsync("alice\"\n{", Secret));
            await Assert.ThrowsAsync<RpcException>(() => node.LoginAsync(new string('x', 255) + "😀😀", Secret));
        }

        var lines = Read(file);
        Assert.DoesNotContain(lines, static line => (string?)line["name"] == "early");
        Assert.Equal(
            [
                "alice lock a/m [put a/m/1f] 2", "alice campaign a/e [put a/e/1f] 3", "alice lease-revoke [delete-range a/e/1f, delete-range a/m/1f] 4",
                "alice lease-revoke", "authenticate alice\"\n{", $"authenticate {new string('x', 255)}",
            ],
            lines[^6..].Select(Summary));
        Assert.Equal("etcdserver: authentication failed, invalid user ID or password", (string?)lines[^1]["error"]);
    }

    [Fact]
    public async Task Consuls_changes_are_recorded_with_user_keys_and_service()
    {
        var (file, url) = (Path.Combine(_folder, "audit.log"), $"http://127.0.0.1:{FreePorts.Next()}");
        using var consul = new HttpClient { BaseAddress = new Uri(url), Timeout = ServiceHost.Patience };
        string session;
        await using (var node = new AuthHost(
            "kv.auth.bcrypt-cost = 4", $"--audit-log-path={file}", "--enable-consul", $"--listen-consul-urls={url}", "--listen-consul-dns="))
        {
            await node.InitializeAsync();
            await node.AddUserAsync("alice", "consul/");
            await node.AddUserAsync("none", "other/");
            await SendAsync("PUT", "kv/a?token=alice:alice", Secret);
            await SendAsync("PUT", "kv/a?cas=0&token=alice:alice", Secret);
            await SendAsync("GET", "kv/a?token=alice:alice");
            await SendAsync("PUT", "txn?token=alice:alice", """[{"KV":{"Verb":"set","Key":"b","Value":"U0VDUkVU"}}]""");
            await SendAsync("PUT", "agent/service/register?token=alice:alice", """{"Name":"web","ID":"w1","Check":{"TTL":"1h"}}""");
            await SendAsync("GET", $"agent/check/pass/service:w1?token=alice:alice&note={Secret}");
            await SendAsync("GET", $"agent/check/pass/service:w1?token=alice:alice&note={Secret}");             // a heartbeat, which changes nothing
            await SendAsync("GET", "agent/service/deregister/w1?token=unknown");
            await SendAsync("GET", "agent/service/deregister/w1?token=alice:alice");
            session = (string)JsonNode.Parse(await SendAsync("PUT", "session/create?token=alice:alice", """{"Checks":[],"LockDelay":"0s"}"""))!["ID"]!;
            await SendAsync("PUT", $"kv/c?acquire={session}&token=alice:alice");
            await SendAsync("PUT", $"session/renew/{session}?token=alice:alice");
            await SendAsync("PUT", $"session/destroy/{session}?token=alice:alice");
            await SendAsync("PUT", "kv/a?token=none:none", Secret);
            await SendAsync("PUT", "agent/service/register?token=none:none", """{"Name":"db"}""");
            await SendAsync("GET", $"kv/a?token=alice:{Secret}");
            await SendAsync("GET", $"kv/a?token={Secret}:{Secret}");
            await SendAsync("PUT", "txn?token=none:none", """[{"KV":{"Verb":"set","Key":"b","Value":"U0VDUkVU"}},{"KV":{"Verb":"delete-tree","Key":"c"}}]""");
            await SendAsync("PUT", "catalog/deregister?token=none:none", """{"Node":"default","ServiceID":"consul"}""");
            await SendAsync("PUT", "agent/check/register?token=none:none", """{"Name":"disk","TTL":"1h"}""");
            await SendAsync("DELETE", "kv/a?ns=x&token=alice:alice");
            await SendAsync("PUT", "kv/b?wait=soon&token=alice:alice", Secret);
            await SendAsync("PUT", "kv/c?index=last&token=alice:alice", Secret);
        }

        var lines = Read(file).SkipWhile(static line => line["path"] is null).ToList();
        Assert.Equal(
            [
                "alice put /v1/kv/a 200", "alice put /v1/kv/a 200", "alice put /v1/txn 200", "alice put /v1/agent/service/register 200 web",
                "alice get /v1/agent/check/pass/service:w1 200 web", "get /v1/agent/service/deregister/w1 403",
                "alice get /v1/agent/service/deregister/w1 200 web", "alice put /v1/session/create 200", "alice put /v1/kv/c 200",
                $"alice put /v1/session/destroy/{session} 200", "none put /v1/kv/a 403", "none put /v1/agent/service/register 403 db",
                "authenticate alice", "authenticate", "none put /v1/txn 409", "none put /v1/catalog/deregister 403",
                "none put /v1/agent/check/register 403", "alice delete /v1/kv/a 400", "alice put /v1/kv/b 400", "alice put /v1/kv/c 400",
            ],
            lines.Select(static line => Summary(line).Split(" [")[0]));
        Assert.Equal(
            [
                """[{"service-id":"db"}]""", """[{"key":"consul/kv/b"},{"prefix":"consul/kv/c"}]""", """[{"node":"default"},{"service-id":"consul"}]""",
                """[{"node":"default"},{"check-id":"disk"}]""",
            ],
            lines.Select(static line => line["targets"]?.ToJsonString()).OfType<string>());
        Assert.Contains("put consul/kv/a", Summary(lines[0]), StringComparison.Ordinal);
        Assert.Null(lines[1]["changes"]);
        Assert.Contains("put consul/kv/b", Summary(lines[2]), StringComparison.Ordinal);
        Assert.Contains("delete-range consul/service/web/default/w1/", Summary(lines[6]), StringComparison.Ordinal);
        Assert.Contains("delete-range consul/lock/c", Summary(lines[9]), StringComparison.Ordinal);

        async Task<string> SendAsync(string method, string path, string body = "")
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), $"/v1/{path}") { Content = new StringContent(body) };
            using var response = await consul.SendAsync(request);
            return await response.Content.ReadAsStringAsync();
        }
    }

    [Fact]
    public void A_file_that_cannot_be_written_is_refused_at_the_start_with_the_flag_to_change()
    {
        var refused = Assert.Throws<IOException>(() =>
            AuditLog.Open(new AuditOptions($"{_folder}/missing/audit.log", null), new NodeMetrics(new MetricsRegistry()), NullLogger.Instance));
        Assert.Equal(
            $"the audit log cannot be written: open sink \"{_folder}/missing/audit.log\": open {_folder}/missing/audit.log: "
                + "no such file or directory (choose another file with --audit-log-path)",
            refused.Message);
    }

    /// <summary>Reads a log, which must contain no value, password or token.</summary>
    private static List<JsonObject> Read(string file)
    {
        Assert.DoesNotMatch($"{Secret}|U0VDUkVU|alice:alice", File.ReadAllText(file));
        return [.. File.ReadAllLines(file).Select(static line => JsonNode.Parse(line)!.AsObject())];
    }

    private static string Summary(JsonObject line)
    {
        var changes = line["changes"]?.AsArray().Select(static change => $"{change!["action"]} {change["key"]}");
        object?[] parts =
        [
            line["user"], line["action"], line["name"], line["path"], line["status"], line["services"]?.AsArray().Single(),
            changes is null ? null : $"[{string.Join(", ", changes)}]", line["revision"],
        ];
        return string.Join(' ', parts.Select(static part => $"{part}").Where(static part => part.Length > 0));
    }

    private static TxnRequest Txn(params RequestOp[] operations) => new() { Success = { operations }, Failure = { Put("a/never") } };

    private static RequestOp Put(string key) => new() { RequestPut = new PutRequest { Key = B(key), Value = B(Secret) } };

    private static RequestOp Delete(string key, string end) => new() { RequestDeleteRange = new DeleteRangeRequest { Key = B(key), RangeEnd = B(end) } };

    private static string WithoutTimeAndPlace(JsonObject line)
    {
        Assert.True(line.Remove("ts") && line.Remove("from"));
        return line.ToJsonString(new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
    }
}
