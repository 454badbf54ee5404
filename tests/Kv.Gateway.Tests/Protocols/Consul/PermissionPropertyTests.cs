using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Actors.Model;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Team <c>a</c> sends random requests to every route. Nothing outside its prefixes may change, and it may notice no change there.</summary>
public sealed partial class PermissionPropertyTests(TeamsHost host) : IClassFixture<TeamsHost>
{
    private static readonly string[] _nodes = ["default", "DEFAULT", "ext", "new", "kv-client"], _names = ["a", "a", "A", "b", "a/../b", "consul"];
    private static readonly string[] _ids = ["a1", "a2", "b1", "b2", "consul"], _keys = ["a/k", "a/", "a/l", "b/k", "b/lock", "b/", "b", ""];
    private static readonly string[] _checks = ["c", "service:a1", "service:b1", "shared", "serfHealth", "_node_maintenance", "_service_maintenance:b1"];

    private readonly List<string> _sessions = [];

    public static TheoryData<int> Seeds => [.. TestSeeds.Of(2, 100)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_restricted_user_neither_changes_nor_observes_anything_outside_its_prefixes(int seed)
    {
        var random = new Prng((ulong)seed);
        await PrepareAsync();
        for (var round = 0; round < 6; round++)
        {
            var foreign = Foreign();
            for (var i = 0; i < 50; i++)
            {
                var (call, keys, leases) = (Write(random), host.Dump(), host.State.LeaseKeys.Count);
                var (status, body, _) = await host.AskAsync("a", call, random.NextBool(0.2) ? "10.0.0.9" : null);
                var context = $"seed {seed}: {call}: {status} {body}";
                var now = Foreign();
                Assert.True(foreign.SequenceEqual(now), $"{context} changed {string.Join(", ", foreign.Except(now).Concat(now.Except(foreign)))}");
                Assert.True(status == 200 || (keys.SequenceEqual(host.Dump()) && leases == host.State.LeaseKeys.Count), $"{context} had an effect");
                Assert.False(body.Contains("secret", StringComparison.Ordinal), context);
                if (status == 200 && call.StartsWith("PUT session/create", StringComparison.Ordinal))
                {
                    _sessions.Add((string)JsonNode.Parse(body)!["ID"]!);
                }
            }

            var reads = Enumerable.Range(0, 40).Select(_ => Read(random)).ToList();
            var before = await ObserveAsync(reads);
            await ChangeForeignAsync($"secret-{seed}-{round}");
            Assert.Equal(before, await ObserveAsync(reads));
            Assert.DoesNotContain(before, static seen => seen.Contains("secret", StringComparison.Ordinal));
        }
    }

    /// <summary>Matches the lines of <see cref="TeamsHost.Dump"/> that belong to team a.</summary>
    [GeneratedRegex("""^consul/((kv|meta|lock|delay|service|state/service|owner)/a/|id/\S+ \d+ consul/service/a/|session/.*"Owner":"a")""")]
    private static partial Regex OfTeamA { get; }

    private static string Pick(Prng random, params IReadOnlyList<string> choices) => choices[random.NextInt(choices.Count)];

    private List<string> Foreign() => [.. host.Dump().Concat(host.Dump("services/")).Where(static line => !OfTeamA.IsMatch(line))];

    private async Task PrepareAsync()
    {
        await host.DoAsync("root", "PUT catalog/register {'Node':'ext','Address':'192.0.2.1','Service':{'Service':'b','ID':'b2','Tags':['secret']}}");
        await host.DoAsync(
            "b",
            "PUT agent/service/register {'Name':'b','ID':'b1','Port':80,'Tags':['secret'],"
                + "'Checks':[{'CheckID':'service:b1','TTL':'1h','Status':'passing'},{'CheckID':'shared','TTL':'1h','Status':'passing'}]}");
        _sessions.Add(await host.CreateSessionAsync("b", "{'Name':'secret','ServiceChecks':[{'ID':'shared'}]}"));
        await host.DoAsync("b", $"PUT kv/b/lock?acquire={_sessions[0]} secret");
        await host.SettleAsync();
        await Eventually.HoldsAsync(() => host.Has("services/b/consul:default:b1"));
    }

    private async Task ChangeForeignAsync(string secret)
    {
        await host.DoAsync("b", $"PUT kv/b/k {secret}");
        await host.DoAsync("b", $"PUT kv/b/{secret} 1");
        await host.DoAsync("b", $"DELETE kv/b/{secret}");
        await host.DoAsync("b", $"PUT agent/service/register {{'Name':'b','ID':'{secret}','Check':{{'TTL':'1h'}}}}");
        await host.DoAsync("b", $"PUT agent/check/warn/service:{secret}");
        await host.DoAsync("b", $"PUT catalog/register {{'Node':'ext','SkipNodeUpdate':true,'Service':{{'Service':'b','ID':'b2','Tags':['{secret}']}}}}");
        await host.DoAsync("b", $"PUT session/destroy/{await host.CreateSessionAsync("b")}");
        await host.PutAsync("root", $"services/b/{secret}", "10.0.0.1:80");
    }

    private async Task<List<string>> ObserveAsync(List<string> reads)
    {
        var seen = new List<string>();
        foreach (var read in reads)
        {
            seen.Add($"{read}: {await host.AskAsync("a", read)}");
        }

        return seen;
    }

    /// <summary>Team a's services have no port and its sessions none of its checks, so that no background write follows a request.</summary>
    private string Write(Prng random)
    {
        var (node, name, id, check) = (Pick(random, _nodes), Pick(random, _names), Pick(random, _ids), Pick(random, _checks));
        var (key, session, enable) = (Pick(random, _keys), Pick(random, _sessions), Pick(random, "true", "false"));
        var address = Pick(random, "'SkipNodeUpdate':true", "'Address':'192.0.2.1'", "'Address':'192.0.2.66'");
        var reported = $"'Check':{{'Name':'{check}','Status':'critical','ServiceID':'{Pick(random, id, id, "", "b1")}'}}";
        return Pick(
            random,
            $"PUT agent/service/register {{'Name':'{name}','ID':'{id}'}}",
            $"PUT agent/service/register?replace-existing-checks={enable} {{'Name':'{name}','ID':'{id}','Check':{{'CheckID':'{check}','TTL':'1h'}}}}",
            $"PUT agent/service/register {{'Name':'a','ID':'a1','Check':{{'CheckID':'{check}','TTL':'1h'}}}}",
            $"PUT agent/service/deregister/{id}",
            $"PUT agent/service/maintenance/{id}?enable={enable}",
            $"PUT agent/maintenance?enable={enable}",
            $"PUT agent/check/register {{'Name':'{check}','ServiceID':'{Pick(random, id, id, "")}','TTL':'1h'}}",
            $"PUT agent/check/{Pick(random, "pass", "fail", "deregister")}/{check}",
            $"PUT agent/check/update/{check} {{'Status':'warning'}}",
            $"PUT catalog/register {{'Node':'{node}',{address},'Service':{{'Service':'{name}','ID':'{id}'}}}}",
            $"PUT catalog/register {{'Node':'{node}',{address},'Service':{{'Service':'{name}','ID':'{id}'}},{reported}}}",
            $"PUT catalog/register {{'Node':'{node}',{address},{reported}}}",
            $"PUT catalog/deregister {{'Node':'{node}'{Pick(random, "", $",'ServiceID':'{id}'", $",'CheckID':'{check}'")}}}",
            $"PUT session/create {{'Node':'{node}','LockDelay':'0s','Checks':[{Pick(random, "", "'serfHealth'", "'none'")}]}}",
            $"PUT session/{Pick(random, "renew", "destroy")}/{session}",
            $"PUT kv/{key}{Pick(random, "", "?flags=1", "?cas=0", $"?acquire={session}", $"?release={session}")} v",
            $"DELETE kv/{key}{Pick(random, "", "?recurse", "?cas=1")}",
            $"PUT txn [{Operation()},{Operation()}]");

        string Operation() => $"{{'KV':{{'Key':'{Pick(random, _keys)}','Session':'{session}','Verb':'"
            + Pick(random, "set", "cas", "lock", "unlock", "get", "get-tree", "check-session", "check-not-exists", "delete", "delete-tree") + "'}}";
    }

    private string Read(Prng random)
    {
        var (node, name, id, key) = (Pick(random, _nodes), Pick(random, "a", "b", "B", "consul"), Pick(random, _ids), Pick(random, _keys));
        return Pick(
            random,
            $"GET kv/{key}", $"GET kv/{key}?keys", $"GET kv/{key}?recurse", $"PUT txn [{{'KV':{{'Verb':'get-tree','Key':'{key}'}}}}]",
            "GET session/list", $"GET session/node/{node}", $"GET session/info/{Pick(random, _sessions)}",
            "GET catalog/nodes", "GET catalog/services", $"GET catalog/service/{name}", $"GET catalog/node/{node}", $"GET catalog/node-services/{node}",
            $"GET health/service/{name}", $"GET health/checks/{name}", $"GET health/node/{node}", "GET health/state/any", $"GET health/connect/{name}",
            "GET agent/services", "GET agent/checks", $"GET agent/service/{id}", $"GET agent/health/service/id/{id}", $"GET agent/health/service/name/{name}");
    }
}
