using System.Text;
using Kv.Testing;
using Xunit;

namespace Kv.Interop.Consul;

/// <summary>
/// Sends the same calls to Consul 1.7.3 and to this service and compares the answers: status, headers and bodies.
/// <c>docs/reference/consul.md</c> names the differences.
/// </summary>
[SystemTier(Suite.Programs)]
public sealed class ConsulComparisonTests
{
    private const string Strange = "adf4238a-882b-9ddc-4a9d-5b6758e4159e";

    /// <summary>Calls whose answers are the same.</summary>
    private static readonly string[] _calls =
    [
        "GET /nope", "GET /v1/nope", "GET /v1/kv", "GET /v1/kv/", "GET /v1/kv/?keys", "GET /v1/kv/a",
        "PUT /v1/kv/a hello", "GET /v1/kv/a", "GET /v1/kv/a?raw", "OPTIONS /v1/kv/a", "POST /v1/kv/a x", "GET /v1/kv/?recurse",
        "PUT /v1/kv/a?flags=x x", "PUT /v1/kv/a?flags=-1 x", "PUT /v1/kv/a?flags=99999999999999999999 x",
        "PUT /v1/kv/a?flags=18446744073709551615 x", "GET /v1/kv/a",
        "PUT /v1/kv/a?cas=x x", "PUT /v1/kv/a?cas= x", "PUT /v1/kv/a?cas=0 x", "PUT /v1/kv/a?cas=#a x",
        "PUT /v1/kv/a?cas=#a y", "PUT /v1/kv/a?cas=0&acquire=b x",
        "PUT /v1/kv/a?acquire=b x", "PUT /v1/kv/a?acquire= x", "PUT /v1/kv/a?release= x", "PUT /v1/kv/a?release=b x", $"PUT /v1/kv/a?acquire={Strange} x",
        "PUT /v1/kv/ x", "DELETE /v1/kv/", "DELETE /v1/kv/a?recurse&cas=1", "DELETE /v1/kv/a?cas=1", "DELETE /v1/kv/none?cas=1", "DELETE /v1/kv/none",
        "GET /v1/kv/a?index=x", "GET /v1/kv/a?wait=x&index=1", "GET /v1/kv/a?wait=10ms&index=999999",
        "GET /v1/kv/a?stale&consistent", "GET /v1/kv/a?stale", "GET /v1/kv/a?consistent",
        "GET /v1/kv/a?dc=other", "GET /v1/kv/a?token=foo", "GET /v1/kv/a?max_stale=x", "GET /v1/kv/a?x=%ZZ",
        "PUT /v1/kv/a%2Fb%20c 1", "PUT /v1/kv/a//b 1", "PUT /v1/kv/a/../b 1", "PUT /v1/kv/%C3%A9t%C3%A9 1",
        "PUT /v1/kv/%FF 1", "PUT /v1/kv/dir/", "PUT /v1/kv/dir/x 1", "PUT /v1/kv/dir/y/z 1",
        "PUT /v1/kv/html <a>&\"", "GET /v1/kv/html", "GET /v1/kv/?keys", "GET /v1/kv/dir?keys&separator=/",
        "GET /v1/kv/dir/?keys&separator=/", "GET /v1/kv/d?keys&seperator=/",
        "GET /v1/kv/none?keys", "GET /v1/kv/none?recurse", "GET /v1/kv/dir/?recurse",
        "GET /v1/kv/dir/?recurse&raw", "DELETE /v1/kv/dir/?recurse", "GET /v1/kv/?keys",
        "PUT /v1/session/create {", "PUT /v1/session/create {\"TTL\":\"x\"}", "PUT /v1/session/create {\"TTL\":\"1s\"}",
        "PUT /v1/session/create {\"TTL\":\"90000s\"}",
        "PUT /v1/session/create {\"Behavior\":\"x\"}", "PUT /v1/session/create {\"Node\":\"x\"}",
        "PUT /v1/session/create {\"Checks\":[\"x\"]}", "PUT /v1/session/create {\"LockDelay\":\"x\"}",
        "PUT /v1/session/create {\"Name\":5}", "GET /v1/session/create",
        "PUT /v1/session/create {\"Name\":\"one\",\"LockDelay\":\"0s\",\"TTL\":\"10s\",\"Foo\":1}",
        "PUT /v1/session/create {\"name\":\"two\",\"LockDelay\":5,\"behavior\":\"delete\",\"Checks\":[]}",
        "GET /v1/session/info/$1", "GET /v1/session/info/$2", "GET /v1/session/info/", $"GET /v1/session/info/{Strange}",
        "GET /v1/session/node/none", "GET /v1/session/node/",
        "PUT /v1/session/renew/$1", "PUT /v1/session/renew/$2", "PUT /v1/session/renew/", "PUT /v1/session/renew/xx", $"PUT /v1/session/renew/{Strange}",
        "PUT /v1/kv/lock?acquire=$1&flags=7 v1", "GET /v1/kv/lock", "PUT /v1/kv/lock?acquire=$1 v2",
        "PUT /v1/kv/lock?acquire=$2 v3", "GET /v1/kv/lock", "PUT /v1/kv/lock v4", "GET /v1/kv/lock",
        "PUT /v1/kv/lock v4", "GET /v1/kv/lock", "PUT /v1/kv/lock?release=$2 v5", "PUT /v1/kv/lock?release=$1 v6",
        "GET /v1/kv/lock", "PUT /v1/kv/lock?acquire=$2 v7", "GET /v1/kv/lock",
        "PUT /v1/session/destroy/$2", "GET /v1/kv/lock", "PUT /v1/kv/lock?acquire=$1 v8", "GET /v1/kv/lock",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"lock\",\"Key\":\"lock\",\"Session\":\"$1\"}}]",
        "PUT /v1/kv/free?acquire=$1 v", "PUT /v1/session/destroy/$1", "GET /v1/kv/free", "PUT /v1/session/destroy/$2",
        "PUT /v1/session/destroy/", "PUT /v1/session/destroy/xx", "GET /v1/session/list",
        "GET /v1/catalog/datacenters",
        "PUT /v1/txn null", "PUT /v1/txn []", "PUT /v1/txn {", "PUT /v1/txn {}", "PUT /v1/txn", "PUT /v1/txn [{}]",
        "GET /v1/txn", "PUT /v1/txn [{\"KV\":{\"Verb\":\"foo\",\"Key\":\"a\"}}]",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"set\",\"Key\":\"t1\",\"Value\":\"aGk=\",\"Flags\":3}},{\"KV\":{\"Verb\":\"get\",\"Key\":\"t1\"}},"
            + "{\"KV\":{\"Verb\":\"cas\",\"Key\":\"t2\",\"Value\":\"aGk=\",\"Index\":0}},{\"KV\":{\"Verb\":\"get-tree\",\"Key\":\"t\"}}]",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"set\",\"Key\":\"t1\",\"Value\":\"*\"}}]",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"get\",\"Key\":\"none\"}},{\"KV\":{\"Verb\":\"cas\",\"Key\":\"t2\",\"Value\":\"aGk=\",\"Index\":1}},"
            + "{\"KV\":{\"Verb\":\"delete-cas\",\"Key\":\"t2\",\"Index\":1}},"
            + "{\"KV\":{\"Verb\":\"check-index\",\"Key\":\"t2\",\"Index\":1}},{\"KV\":{\"Verb\":\"check-index\",\"Key\":\"none\",\"Index\":1}},"
            + "{\"KV\":{\"Verb\":\"check-session\",\"Key\":\"t2\",\"Session\":\"x\"}},"
            + "{\"KV\":{\"Verb\":\"check-session\",\"Key\":\"none\",\"Session\":\"x\"}},{\"KV\":{\"Verb\":\"check-not-exists\",\"Key\":\"t2\"}},"
            + "{\"KV\":{\"Verb\":\"lock\",\"Key\":\"t2\"}},"
            + $"{{\"KV\":{{\"Verb\":\"lock\",\"Key\":\"t2\",\"Session\":\"{Strange}\"}}}},"
            + $"{{\"KV\":{{\"Verb\":\"unlock\",\"Key\":\"t2\",\"Session\":\"{Strange}\"}}}},{{\"KV\":{{\"Verb\":\"unlock\",\"Key\":\"t2\"}}}}]",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"check-not-exists\",\"Key\":\"none\"}}]",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"delete\",\"Key\":\"t2\"}},{\"KV\":{\"Verb\":\"delete-tree\",\"Key\":\"t\"}},"
            + "{\"KV\":{\"Verb\":\"check-not-exists\",\"Key\":\"t1\"}}]",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"set\",\"Key\":\"\",\"Value\":\"aGk=\"}}]",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"delete-tree\",\"Key\":\"\"}}]", "GET /v1/kv/?keys",
        Sets(64), "GET /v1/kv/none?unknown=1",
    ];

    /// <summary>Calls that follow a later version of Consul, or that Consul answers although it ignores a part: its status, then this service's.</summary>
    private static readonly (string Call, int Consul, int Here)[] _differingCalls =
    [
        (Sets(65), 413, 200),
        (Sets(129), 413, 413),
        ("PUT /v1/txn [{\"KV\":{\"Verb\":\"get-or-empty\",\"Key\":\"none\"}}]", 409, 200),
        ("GET /v1/kv/z?partition=b", 200, 400),
        ("GET /v1/kv/z?filter=Key==z", 200, 400),
    ];

    /// <summary>
    /// Service calls whose answers are the same. Services that are read from the catalog are registered there directly, because a Consul agent syncs
    /// its services to the catalog with a delay.
    /// </summary>
    private static readonly string[] _serviceCalls =
    [
        "GET /v1/agent/services", "GET /v1/agent/checks", "PUT /v1/agent/service/register {\"Name\":\"web\"}",
        "GET /v1/agent/services", "GET /v1/agent/service/none",
        "PUT /v1/agent/service/register "
            + "{\"ID\":\"api-1\",\"Name\":\"api\",\"Tags\":[\"v1\",\"Primary\"],\"Address\":\"10.0.0.5\",\"Port\":8080,"
            + "\"Meta\":{\"secure\":\"true\"},\"Weights\":{\"Passing\":5,\"Warning\":2},"
            + "\"Check\":{\"TTL\":\"30s\",\"DeregisterCriticalServiceAfter\":\"90m\",\"Notes\":\"beats\"}}",
        "GET /v1/agent/services", "GET /v1/agent/checks", "PUT /v1/agent/check/pass/service:api-1?note=fine", "GET /v1/agent/checks",
        "PUT /v1/agent/check/pass/none", "PUT /v1/agent/check/warn/service:api-1",
        "GET /v1/agent/health/service/id/api-1", "GET /v1/agent/health/service/name/api",
        "GET /v1/agent/health/service/id/none", "GET /v1/agent/health/service/name/none",
        "PUT /v1/agent/check/update/service:api-1 {\"Status\":\"passing\",\"Output\":\"all good\"}",
        "PUT /v1/agent/check/update/service:api-1 {\"Status\":\"bad\"}",
        "PUT /v1/agent/check/update/service:api-1 {\"Status\":", "PUT /v1/agent/service/maintenance/api-1?enable=true&reason=up", "GET /v1/agent/checks",
        "PUT /v1/agent/service/maintenance/api-1", "PUT /v1/agent/service/maintenance/none?enable=true",
        "PUT /v1/agent/service/maintenance/api-1?enable=x", "PUT /v1/agent/service/maintenance/api-1?enable=false",
        "PUT /v1/agent/check/register {\"ID\":\"mem\",\"Name\":\"mem\",\"TTL\":\"15s\"}", "GET /v1/agent/checks",
        "PUT /v1/agent/check/register {\"Name\":\"x\",\"ServiceID\":\"none\",\"TTL\":\"10s\"}",
        "PUT /v1/agent/check/register {\"TTL\":\"10s\"}", "PUT /v1/agent/check/register {\"Name\":\"x\"}",
        "PUT /v1/agent/check/register {\"Name\":\"x\",\"HTTP\":\"http://a\"}",
        "PUT /v1/agent/check/register {\"Name\":\"x\",\"TTL\":\"abc\"}", "PUT /v1/agent/check/register {\"Name\":\"x\",\"TTL\":\"10s\",\"Status\":\"odd\"}",
        "PUT /v1/agent/check/deregister/mem",
        "PUT /v1/agent/check/deregister/none", "PUT /v1/agent/service/register {\"Port\":1}", "PUT /v1/agent/service/register {\"Name\":",
        "PUT /v1/agent/service/register {\"Name\":\"x\",\"Port\":\"80\"}",
        "PUT /v1/agent/service/register {\"Name\":\"x\",\"Bogus\":1}", "PUT /v1/agent/service/register {\"Name\":\"x\",\"Check\":{\"HTTP\":\"http://a\"}}",
        "PUT /v1/agent/service/register {\"Name\":\"x\",\"Meta\":{\"a b\":\"c\"}}",
        "PUT /v1/agent/service/register {\"Name\":\"x\",\"Weights\":{\"Passing\":-1}}", "PUT /v1/agent/service/deregister/none",
        "PUT /v1/agent/service/deregister/", "PUT /v1/agent/service/deregister/api-1", "GET /v1/agent/checks",
        "PUT /v1/catalog/register "
        + "{\"Node\":\"ext\",\"Address\":\"192.0.2.10\",\"NodeMeta\":{\"a\":\"b\"},\"Service\":{\"Service\":\"db\",\"Port\":5432,\"Tags\":[\"main\"]},"
            + "\"Check\":{\"Name\":\"db up\",\"Status\":\"passing\",\"ServiceID\":\"db\"}}",
        "PUT /v1/catalog/register {\"Node\":\"ext2\"}", "PUT /v1/catalog/register {\"Address\":\"1\"}", "PUT /v1/catalog/register {",
        "PUT /v1/catalog/register {\"Datacenter\":\"dc9\",\"Node\":\"a\",\"Address\":\"1\"}",
        "PUT /v1/agent/service/register null", "PUT /v1/agent/check/register null", "GET /v1/catalog/node-services/ext",
        "GET /v1/catalog/node-services/none", "GET /v1/catalog/node-services/",
        "GET /v1/catalog/node/ext", "GET /v1/catalog/service/db", "GET /v1/health/service/db", "GET /v1/health/service/db?passing",
        "GET /v1/health/service/db?tag=none", "GET /v1/health/checks/db",
        "GET /v1/catalog/nodes?node-meta=a:b", "GET /v1/catalog/services?node-meta=a:b", "GET /v1/health/node/ext",
        "GET /v1/health/node/none", "GET /v1/catalog/node/none", "GET /v1/catalog/service/none",
        "GET /v1/health/service/none", "GET /v1/health/checks/none", "GET /v1/health/state/odd", "GET /v1/catalog/service/",
        "GET /v1/health/service/", "GET /v1/health/state/", "GET /v1/catalog/node/",
        "PUT /v1/catalog/deregister {\"Node\":\"ext\",\"ServiceID\":\"db\"}", "GET /v1/catalog/node/ext", "GET /v1/catalog/node-services/ext",
        "PUT /v1/catalog/deregister {\"Node\":\"ext\"}", "GET /v1/catalog/node/ext",
        "PUT /v1/catalog/deregister {\"Node\":\"none\"}", "PUT /v1/catalog/deregister {}",
        "PUT /v1/agent/service/register {\"Name\":\"bare\",\"Check\":{}}", "GET /v1/agent/checks",
        "PUT /v1/catalog/register {\"Node\":\"go\",\"Address\":\"192.0.2.11\",\"Service\":{\"Service\":\"go\",\"Weights\":{\"Passing\":0,\"Warning\":0}},"
            + "\"Check\":{\"Name\":\"up\",\"ServiceID\":\"go\",\"Type\":\"http\",\"Definition\":{\"HTTP\":\"http://127.0.0.1:1/\",\"Method\":\"PUT\","
            + "\"Header\":{\"A\":[\"b\"]},\"TLSSkipVerify\":true,\"Interval\":\"90s\",\"Timeout\":\"1s\"}}}",
        "GET /v1/health/service/go", "GET /v1/catalog/node/go?filter=Service==go", "GET /v1/catalog/node/go?filter=Service==other",
        "GET /v1/catalog/service/go?near=go", "GET /v1/health/service/go?passing=T", "GET /v1/health/service/go?passing=x",
        "GET /v1/health/service/go?filter=Service.Connect.Native==False",
        "PUT /v1/catalog/register {\"Node\":\"go\",\"Address\":\"192.0.2.11\","
            + "\"Check\":{\"Name\":\"well\",\"ServiceID\":\"go\",\"Status\":\"passing\"}}",
        "GET /v1/health/service/go?filter=Checks.Status!=passing",
    ];

    [InteropFact("consul")]
    public async Task Answers_match_those_of_consul()
    {
        await using var consul = await ConsulAgent.StartAsync();
        await using var service = await ConsulApiServer.StartAsync();
        var differences = await CompareAsync(consul.Address, service.Address, _calls)
            + await CompareAsync(consul.Address, service.Address, _serviceCalls, tellsIndexes: false);
        Assert.True(differences.Length == 0, differences);
        using var theirs = new RecordedSide(consul.Address);
        using var ours = new RecordedSide(service.Address);
        foreach (var (call, expected, actual) in _differingCalls)
        {
            Assert.Equal((call, $"{expected}", $"{actual}"), (call, (await theirs.SendAsync(call))[..3], (await ours.SendAsync(call))[..3]));
        }
    }

    /// <summary>Two sessions make random changes to a few keys. A failure prints the calls so far.</summary>
    [InteropFact("consul")]
    public async Task Random_changes_lead_to_the_same_keys()
    {
        await using var consul = await ConsulAgent.StartAsync();
        await using var service = await ConsulApiServer.StartAsync();
        var differences = "";
        foreach (var seed in (int[])[1, 2, 3])
        {
            differences += await CompareAsync(consul.Address, service.Address, [.. RandomCalls(new Random(seed), 400)], isSequence: true);
        }

        Assert.True(differences.Length == 0, differences);
    }

    private static string Sets(int count) =>
        $"PUT /v1/txn [{string.Join(',', Enumerable.Repeat("{\"KV\":{\"Verb\":\"set\",\"Key\":\"z\",\"Value\":\"MQ==\"}}", count))}]";

    private static IEnumerable<string> RandomCalls(Random random, int count)
    {
        const string session = "PUT /v1/session/create {\"LockDelay\":\"0s\",\"Behavior\":\"";
        yield return "DELETE /v1/kv/?recurse";
        yield return session + "release\"}";
        yield return session + "delete\"}";
        for (var i = 0; i < count; i++)
        {
            var key = Pick("a", "b", "a/b", "c");
            yield return random.Next(16) switch
            {
                0 or 1 => $"PUT /v1/kv/{key}{Pick("", "?flags=1", "?flags=0")} {Pick("1", "2", "")}",
                2 => $"PUT /v1/kv/{key}?cas={Pick("0", "1", $"#{key}")} {Pick("1", "2")}",
                3 => $"DELETE /v1/kv/{key}",
                4 => $"DELETE /v1/kv/{key}?cas={Pick("0", "1", $"#{key}")}",
                5 or 6 or 7 => $"PUT /v1/kv/{key}?acquire={Pick("$1", "$2")}{Pick("", "&flags=1")} {Pick("1", "2")}",
                8 or 9 => $"PUT /v1/kv/{key}?release={Pick("$1", "$2")} {Pick("1", "2")}",
                10 => "DELETE /v1/kv/a?recurse",
                11 or 12 => $"PUT /v1/txn [{string.Join(',', Enumerable.Range(0, 1 + random.Next(4)).Select(_ => Operation()))}]",
                13 => $"GET /v1/kv/{key}",
                _ => "GET /v1/kv/?recurse",
            };
        }

        yield return "PUT /v1/session/destroy/$1";
        yield return "GET /v1/kv/?recurse";
        yield return "PUT /v1/session/destroy/$2";
        yield return "GET /v1/kv/?recurse";

        string Operation() =>
            "{\"KV\":{\"Verb\":\""
            + Pick("set", "set", "set", "cas", "lock", "unlock", "get", "get-tree", "check-session", "check-not-exists", "delete", "delete-cas", "delete-tree")
            + $"\",\"Key\":\"{Pick("a", "b", "c")}\",\"Value\":\"{Pick("MQ==", "Mg==")}\",\"Flags\":{random.Next(2)},"
            + $"\"Index\":{Pick("0", "#a")},\"Session\":\"{Pick("$1", "$2")}\"}}}}";

        string Pick(params string[] from) => from[random.Next(from.Length)];
    }

    /// <summary>Sends the calls to both servers.</summary>
    /// <returns>All differences; for a sequence only the first, since later differences would follow from it.</returns>
    private static async Task<string> CompareAsync(Uri consul, Uri service, string[] calls, bool tellsIndexes = true, bool isSequence = false)
    {
        using var expected = new RecordedSide(consul, tellsIndexes);
        using var actual = new RecordedSide(service, tellsIndexes);
        var differences = new StringBuilder();
        for (var i = 0; i < calls.Length && !(isSequence && differences.Length > 0); i++)
        {
            var (theirs, ours) = (await expected.SendAsync(calls[i]), await actual.SendAsync(calls[i]));
            if (theirs != ours)
            {
                differences.Append(isSequence ? $"\nafter\n{string.Join('\n', calls.Take(i))}" : "")
                    .Append($"\n=== {calls[i]}\n--- Consul\n{theirs}\n--- here\n{ours}\n");
            }
        }

        return differences.ToString();
    }
}
