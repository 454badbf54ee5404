using System.Text;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Services;

/// <summary>
/// Tries to read, change or delete another user's key or lease, a user or a member through every call: anonymously, as a user without roles, and as a
/// user with access to other keys.
/// </summary>
/// <remarks>By JSON, which reaches every service. A word in angle brackets stands for its base64.</remarks>
public sealed class BreakInTests(AuthHost node) : IClassFixture<AuthHost>
{
    private const string Secret = "TOP-SECRET";

    /// <summary>Each call requires the administrator role or access to the key <c>secret</c>.</summary>
    private static readonly (string Path, string Body)[] _tries =
    [
        ("kv/range", """{ "key": "<secret>" }"""),
        ("kv/range", """{ "key": "<secret>", "serializable": true }"""),
        ("kv/range", """{ "key": "<own/>", "range_end": "<t>", "count_only": true }"""),
        ("kv/range", """{ "key": "<secret>", "revision": 2 }"""),
        ("kv/put", """{ "key": "<secret>", "value": "<x>" }"""),
        ("kv/put", """{ "key": "<secret>", "ignore_value": true, "prev_kv": true }"""),
        ("kv/put", """{ "key": "<own/1>", "lease": 77 }"""),
        ("kv/deleterange", """{ "key": "<own/>", "range_end": "<t>", "prev_kv": true }"""),
        ("kv/txn", """{ "compare": [{ "key": "<secret>", "target": "VALUE", "value": "<guess>" }] }"""),
        ("kv/txn", """{ "compare": [{ "key": "<own/>", "range_end": "<t>", "target": "VERSION", "result": "GREATER" }] }"""),
        ("kv/txn", """{ "failure": [{ "requestRange": { "key": "<secret>" } }] }"""),
        ("kv/txn", """{ "success": [{ "requestTxn": { "success": [{ "requestTxn": { "compare": [{ "key": "<secret>", "target": "CREATE" }] } }] } }] }"""),
        ("kv/compaction", """{ "revision": 1 }"""),
        ("watch", """{ "create_request": { "key": "<secret>", "start_revision": 1, "prev_kv": true } }"""),
        ("watch", """{ "create_request": { "key": "<own/>", "range_end": "<t>", "start_revision": 1 } }"""),
        ("lease/timetolive", """{ "ID": 77, "keys": true }"""),
        ("lease/revoke", """{ "ID": 77 }"""),
        ("lease/keepalive", """{ "ID": 77 }"""),
        ("lease/leases", "{}"),
        ("lock/lock", """{ "name": "<secret>" }"""),
        ("lock/unlock", """{ "key": "<secret>" }"""),
        ("election/leader", """{ "name": "<secret>" }"""),
        ("election/observe", """{ "name": "<secret>" }"""),
        ("election/campaign", """{ "name": "<secret>" }"""),
        ("election/proclaim", """{ "leader": { "name": "<secret>", "key": "<secret>", "rev": REVISION, "lease": 77 }, "value": "<x>" }"""),
        ("election/resign", """{ "leader": { "name": "<secret>", "key": "<secret>", "rev": REVISION, "lease": 77 } }"""),
        ("maintenance/snapshot", "{}"),
        ("maintenance/hash", "{}"),
        ("maintenance/hashkv", "{}"),
        ("maintenance/defragment", "{}"),
        ("maintenance/alarm", """{ "action": "ACTIVATE", "alarm": "NOSPACE" }"""),
        ("maintenance/transfer-leadership", """{ "targetID": 1 }"""),
        ("maintenance/downgrade", """{ "action": "ENABLE", "version": "3.5.0" }"""),
        ("cluster/member/add", """{ "peerURLs": ["http://127.0.0.1:1"] }"""),
        ("cluster/member/remove", """{ "ID": 1 }"""),
        ("cluster/member/update", """{ "ID": 1, "peerURLs": ["http://127.0.0.1:1"] }"""),
        ("cluster/member/promote", """{ "ID": 1 }"""),
        ("auth/enable", "{}"),
        ("auth/disable", "{}"),
        ("auth/user/add", """{ "name": "mallory", "password": "m" }"""),
        ("auth/user/get", """{ "name": "root" }"""),
        ("auth/user/list", "{}"),
        ("auth/user/delete", """{ "name": "root" }"""),
        ("auth/user/changepw", """{ "name": "root", "password": "x" }"""),
        ("auth/user/grant", """{ "user": "mallory", "role": "root" }"""),
        ("auth/user/revoke", """{ "name": "root", "role": "root" }"""),
        ("auth/role/add", """{ "role": "more" }"""),
        ("auth/role/get", """{ "role": "root" }"""),
        ("auth/role/list", "{}"),
        ("auth/role/delete", """{ "role": "owner" }"""),
        ("auth/role/grant", """{ "name": "owner", "perm": { "permType": "READ", "key": "<secret>" } }"""),
        ("auth/role/revoke", """{ "role": "owner", "key": "<own/>", "range_end": "<own0>" }"""),
    ];

    [Fact]
    public async Task No_call_shows_or_changes_data_without_permission()
    {
        var root = await node.RootAsync();
        await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 77, TTL = 1000 }, root);
        var revision = (await node.Kv.PutAsync(new PutRequest { Key = B("secret"), Value = B(Secret), Lease = 77 }, root)).Header.Revision;
        var owner = await node.AddUserAsync("owner", "own/");
        await node.Auth.UserAddAsync(new AuthUserAddRequest { Name = "poor", Password = "poor" }, root);
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        foreach (var token in (string?[])[null, "guess.1", (await node.LoginAsync("poor"))[0].Value, owner[0].Value])
        {
            foreach (var (path, body) in _tries)
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{node.Endpoint}/v3/{path}")
                {
                    Content = new StringContent(Encode(body).Replace("REVISION", $"{revision}", StringComparison.Ordinal)),
                };
                request.Headers.TryAddWithoutValidation("Authorization", token);
                using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
                using var answer = new StreamReader(await response.Content.ReadAsStreamAsync());
                var first = await answer.ReadLineAsync() ?? "";               // a refused watch leaves its stream open
                Assert.True(
                    first.Contains(AuthHost.Denied, StringComparison.Ordinal) || first.Contains(AuthHost.NoUser, StringComparison.Ordinal)
                        || first.Contains(AuthHost.Invalid, StringComparison.Ordinal),
                    $"{path} {body} as {token ?? "nobody"}: {response.StatusCode} {first}");
                Assert.DoesNotContain(Convert.ToBase64String(Encoding.ASCII.GetBytes(Secret)), first, StringComparison.Ordinal);
            }
        }

        var kept = Assert.Single((await node.Kv.RangeAsync(new RangeRequest { Key = B("secret") }, root)).Kvs);
        Assert.Equal((Secret, 1L, 77L), (kept.Value.ToStringUtf8(), kept.Version, kept.Lease));
        Assert.Equal(["owner", "poor", "root"], (await node.Auth.UserListAsync(new AuthUserListRequest(), root)).Users.Order());
    }

    [Fact]
    public async Task The_auth_status_needs_no_login_but_an_invalid_token_is_refused()
    {
        await node.RootAsync();
        Assert.True((await node.Auth.AuthStatusAsync(new AuthStatusRequest())).Enabled);
        var guessed = node.Auth.AuthStatusAsync(new AuthStatusRequest(), new Metadata { { "token", "guess.1" } });
        await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, guessed);
    }

    private static string Encode(string body) =>
        System.Text.RegularExpressions.Regex.Replace(body, "<(.+?)>", static word => Convert.ToBase64String(Encoding.ASCII.GetBytes(word.Groups[1].Value)));
}
