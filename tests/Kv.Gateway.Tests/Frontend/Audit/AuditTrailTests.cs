using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Actors.Metrics;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Audit;
using Kv.Gateway.Config;
using Kv.Gateway.Tests.Services;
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
            ["""{"user":"","action":"put","key-base64":"/w==","revision":2}""", """{"user":"","action":"put","path":"/v2/keys/old","status":201}"""], lines);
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

    private static TxnRequest Txn(params RequestOp[] operations) => new() { Success = { operations }, Failure = { Put("a/never") } };

    private static RequestOp Put(string key) => new() { RequestPut = new PutRequest { Key = B(key), Value = B(Secret) } };

    private static RequestOp Delete(string key, string end) => new() { RequestDeleteRange = new DeleteRangeRequest { Key = B(key), RangeEnd = B(end) } };

    private static string WithoutTimeAndPlace(JsonObject line)
    {
        Assert.True(line.Remove("ts") && line.Remove("from"));
        return line.ToJsonString(new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
    }
}
