using System.Text.Json.Nodes;
using Kv.Gateway.Consul.Requests;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Sends the requests of clients that are newer than Consul 1.7, in the form that their source code gives them.</summary>
public sealed class CurrentClientsTests(ConsulApiTests.Host node) : IClassFixture<ConsulApiTests.Host>
{
    private const string Service = "agent/service/register", Catalog = "catalog/register";

    [Theory]
    [InlineData("""{"Name": "bare", "Check": {}}""")]
    [InlineData("""{"Name": "bare", "Check": null, "Checks": null, "Proxy": {"MeshGateway": {}, "Expose": {}, "Mode": ""}, "Connect": {"Native": false}}""")]
    [InlineData("""{"Name": "bare", "Check": {"HTTP": "", "Interval": "0s", "TLSSkipVerify": false, "Args": null}, "Namespace": "", "Partition": "default"}""")]
    public async Task Zero_values_count_as_absent(string body)
    {
        await PutAsync(Service, body);
        Assert.Single((await GetAsync("catalog/service/bare")).AsArray());
        Assert.Empty((await GetAsync("health/checks/bare")).AsArray());
    }

    [Fact]
    public async Task Gos_client_registers_in_the_catalog_and_reads_the_definition_of_its_check()
    {
        await PutAsync(Catalog, """
            {"ID": "", "Node": "go", "Address": "192.0.2.1", "TaggedAddresses": null, "NodeMeta": null, "Datacenter": "", "SkipNodeUpdate": false,
             "Locality": {"Region": "north", "Zone": ""}, "Checks": null,
             "Service": {"ID": "", "Service": "go", "Tags": null, "Meta": null, "Port": 80, "Address": "", "Weights": {"Passing": 0, "Warning": 0},
                         "EnableTagOverride": false},
             "Check": {"Node": "go", "CheckID": "up", "Name": "up", "Status": "passing", "Notes": "", "Output": "", "ServiceID": "go", "ServiceName": "",
                       "Type": "http", "ExposedPort": 0,
                       "Definition": {"Interval": "10s", "Timeout": "0s", "DeregisterCriticalServiceAfter": "0s", "HTTP": "http://127.0.0.1:1/", "Header": null,
                                      "Method": "", "Body": "", "TLSServerName": "", "TLSSkipVerify": false, "TCP": "", "TCPUseTLS": false, "UDP": "",
                                      "GRPC": "", "OSService": "", "GRPCUseTLS": false}}}
            """);
        var found = (await GetAsync("health/service/go?passing=True&merge-central-config")).AsArray().Single()!;
        Assert.Equal("""{"Passing":1,"Warning":1}""", found["Service"]!["Weights"]!.ToJsonString());
        Assert.Equal("north", (string)found["Node"]!["Locality"]!["Region"]!);
        Assert.Equal("""{"Interval":"10s","HTTP":"http://127.0.0.1:1/"}""", found["Checks"]![0]!["Definition"]!.ToJsonString());
        Assert.Equal("http", (string)found["Checks"]![0]!["Type"]!);
    }

    [Fact]
    public async Task Newer_fields_are_stored_and_returned()
    {
        const string ports = """[{"Name":"grpc","Port":9090,"Default":false},{"Name":"http","Port":8080,"Default":true}]""";
        await PutAsync(Service, $$$"""{"Name": "ports", "Ports": {{{ports}}}, "Locality": {"Region": "r", "Zone": "z"}}""");
        await PutAsync(Service, """{"Name": "socket", "socket_path": "/run/app.sock"}""");
        foreach (var (path, prefix) in new[] { ("agent/service/ports", ""), ("health/service/ports", ""), ("catalog/service/ports", "Service") })
        {
            var found = await GetAsync(path);
            found = found is JsonArray list ? list[0]!["Service"] ?? list[0]! : found;
            Assert.Equal(
                (8080, ports, "z"), ((int)found[prefix + "Port"]!, found[prefix + "Ports"]!.ToJsonString(), (string)found[prefix + "Locality"]!["Zone"]!));
        }

        Assert.Equal("/run/app.sock", (string)(await GetAsync("catalog/service/socket"))[0]!["ServiceSocketPath"]!);
    }

    [Fact]
    public async Task The_newer_options_of_a_check_reach_its_record()
    {
        await PutAsync(Service, $$$"""
            {"Name": "options", "Check": {"TCP": "{{{node.Endpoint}}}", "Interval": "1h", "TCPUseTLS": true, "TLSServerName": "db", "DisableRedirects": true,
                                          "FailuresBeforeWarning": 1, "FailuresBeforeCritical": 2, "OutputMaxSize": 9, "Header": {"A": ["1"], "A": ["2"]}}
            }
            """);
        var check = new Actors.Adapters.Consul.Catalog.ServiceCatalog(node.Node.PublishedState.Current.Kv).Service("options").Single().Checks[0].Definition;
        Assert.Equal((true, "db", true, 1, 9), (check.UseTls, check.ServerName, check.DisableRedirects, check.FailuresBeforeWarning, check.MaxOutputBytes));
    }

    [Fact]
    public async Task Filters_and_near_apply_to_the_lists_that_take_them()
    {
        await PutAsync(Catalog, """{"Node": "f1", "Address": "192.0.2.1", "Service": {"Service": "red", "Tags": ["scraped"]}}""");
        await PutAsync(Catalog, """{"Node": "f1", "Address": "192.0.2.1", "Service": {"Service": "blue"}}""");
        await PutAsync(Catalog, """{"Node": "f2", "Address": "192.0.2.2", "Service": {"Service": "red", "Tags": ["other"]}}""");
        Assert.Equal("""{"red":["scraped"]}""", (await FilterAsync("catalog/services", "scraped in ServiceTags")).ToJsonString());
        var ofNode = await FilterAsync("catalog/node/f1", "Service == blue");
        Assert.Equal(("f1", "blue"), ((string)ofNode["Node"]!["Node"]!, ofNode["Services"]!.AsObject().Single().Key));
        Assert.Equal("red", (string)(await FilterAsync("catalog/node-services/f1", "Service != blue"))["Services"]!.AsArray().Single()!["ID"]!);
        Assert.Null(await FilterAsync("catalog/node/none", "Service == blue"));
        Assert.Null((await FilterAsync("catalog/node-services/none", "Service == blue"))["Services"]);
        Assert.Empty((await FilterAsync("agent/members", "Name == other")).AsArray());
        Assert.Equal(["f2", "f1"], (await GetAsync("catalog/service/red?near=f2")).AsArray().Select(static found => (string)found!["Node"]!));
        Assert.Equal("default.dc1", (string)(await GetAsync("agent/members?wan=1&segment=_all"))[0]!["Name"]!);

        Task<JsonNode> FilterAsync(string path, string filter) => GetAsync($"{path}?filter={Uri.EscapeDataString(filter)}");
    }

    /// <summary>Each list has an item with all optional fields, so a field that a filter could not name is found.</summary>
    [Theory]
    [InlineData("agent/members")]
    [InlineData("agent/services")]
    [InlineData("agent/checks")]
    [InlineData("catalog/nodes")]
    [InlineData("catalog/service/full")]
    [InlineData("catalog/node/full")]
    [InlineData("catalog/node-services/full")]
    [InlineData("health/service/full")]
    [InlineData("health/checks/full")]
    [InlineData("health/node/full")]
    [InlineData("health/state/any")]
    public async Task A_filter_may_name_each_field_of_a_list_and_no_other(string path)
    {
        const string optional = """
            "Tags": ["t"], "Meta": {"k": "v"}, "Address": "192.0.2.9", "TaggedAddresses": {"lan": {"Address": "192.0.2.9", "Port": 1}},
            "SocketPath": "/s", "Locality": {"Region": "r"}, "Ports": [{"Name": "a", "Port": 1, "Default": true}]
            """;
        await PutAsync(Service, $$"""{"Name": "full", "Check": {"TTL": "1h"}, {{optional}} }""");
        await PutAsync(Catalog, $$"""
            {"Node": "full", "Address": "192.0.2.9", "NodeMeta": {"k": "v"}, "TaggedAddresses": {"lan": "192.0.2.9"}, "Locality": {"Zone": "z"},
             "Service": {"Service": "full", {{optional}} },
             "Check": {"Name": "c", "ServiceID": "full", "Definition": {"HTTP": "http://127.0.0.1:1/", "Header": {"A": ["b"]}, "Interval": "1s"} } }
            """);
        var list = await GetAsync(path);
        list = path.StartsWith("catalog/node", StringComparison.Ordinal) && list is JsonObject ? list["Services"]! : list;
        IEnumerable<JsonNode?> items = list is JsonObject byId ? byId.Select(static pair => pair.Value) : list.AsArray();
        var filters = items.SelectMany(static item => ComparisonsOf(item, "")).Distinct().ToList();

        Assert.NotEmpty(filters);
        foreach (var filter in filters)
        {
            var answer = await SendAsync("GET", $"{path}?filter={Uri.EscapeDataString(filter)}", "");
            Assert.True(answer.Status == 200, $"{filter}: {answer}");
        }

        Assert.Equal(
            (500, "Failed to create boolean expression evaluator: Selector \"Typo\" is not valid"), await SendAsync("GET", $"{path}?filter=Typo!=x", ""));

        static IEnumerable<string> ComparisonsOf(JsonNode? json, string pointer) => json switch
        {
            JsonObject fields => fields.Where(static pair => pair.Key is not ("CreateIndex" or "ModifyIndex"))
                .SelectMany(pair => ComparisonsOf(pair.Value, $"{pointer}/{pair.Key}")),
            JsonArray { Count: > 0 } elements when elements[0] is JsonObject => ComparisonsOf(elements[0], pointer),
            JsonValue => [$"\"{pointer}\" == 1"],
            _ => [$"\"{pointer}\" is empty"],
        };
    }

    [Theory]
    [InlineData("catalog/services")]
    [InlineData("catalog/connect/a")]
    [InlineData("health/connect/a")]
    public async Task A_filter_is_checked_even_if_the_response_has_none_of_its_fields(string path) =>
        Assert.Contains("Selector \"Typo\" is not valid", (await SendAsync("GET", $"{path}?filter=Typo!=x", "")).Body, StringComparison.Ordinal);

    [Fact]
    public async Task The_sessions_of_a_node_are_found_in_any_case()
    {
        var id = (string)JsonNode.Parse(await PutAsync("session/create", "{}"))!["ID"]!;
        Assert.Contains((await GetAsync("session/node/DEFAULT")).AsArray(), session => (string)session!["ID"]! == id);
    }

    [Fact]
    public async Task A_query_with_the_current_hash_waits_for_a_change()
    {
        await PutAsync(Service, """{"Name": "hashed", "Port": 1}""");
        using var first = await node.Consul.GetAsync(new Uri("/v1/agent/service/hashed", UriKind.Relative));
        var waiting = GetAsync($"agent/service/hashed?hash={first.Headers.GetValues("X-Consul-ContentHash").Single()}");
        Assert.Equal(1, (int)(await GetAsync("agent/service/hashed?hash=old"))["Port"]!);
        await PutAsync(Service, """{"Name": "hashed", "Port": 2}""");
        Assert.Equal(2, (int)(await waiting)["Port"]!);
    }

    [Fact]
    public async Task A_transaction_has_up_to_128_operations_and_may_read_a_missing_key()
    {
        var sets = Enumerable.Range(0, 126).Select(static i => $$$"""{"KV": {"Verb": "set", "Key": "t/{{{i}}}", "Value": "MQ==", "Flags": 1}}""");
        var body = string.Join(',', sets) + """
            , {"KV": {"Verb": "get-or-empty", "Key": "t/1"}, "Node": null}, {"KV": {"Verb": "get-or-empty", "Key": "t/none"}}
            """;
        var results = JsonNode.Parse(await PutAsync("txn", $"[{body}]"))!["Results"]!;
        Assert.Equal("MQ==", (string)results[126]!["KV"]!["Value"]!);
        Assert.Equal("""{"LockIndex":0,"Key":"t/none","Flags":0,"Value":null,"CreateIndex":0,"ModifyIndex":0}""", results[127]!["KV"]!.ToJsonString());
        Assert.Equal((413, "Transaction contains too many operations (129 > 128)"), await SendAsync("PUT", "txn", $"[{body}, {{}}]"));
    }

    [Fact]
    public async Task The_agent_has_the_attributes_that_nomad_reads()
    {
        var self = await GetAsync("agent/self");
        var settings = self["DebugConfig"]!;
        Assert.Equal(("1.22.0", ""), ((string)self["Config"]!["Version"]!, (string)self["Member"]!["Tags"]!["segment"]!));
        Assert.Equal((false, -1, -1), ((bool)settings["ConnectEnabled"]!, (int)settings["GRPCPort"]!, (int)settings["GRPCTLSPort"]!));
        Assert.Equal($"udp://127.0.0.1:{(int)settings["DNSPort"]!}", (string)settings["DNSAddrs"]![1]!);
    }

    [Theory]
    [InlineData("PUT", "kv/shared?ns=team-b", "x", "Invalid query parameter: \"ns\" - Namespaces are a Consul Enterprise feature")]
    [InlineData("GET", "catalog/nodes?ns=default&partition=b", "", "Invalid query parameter: \"partition\" - Partitions are a Consul Enterprise feature")]
    [InlineData("GET", "health/service/a?peer=b", "", "Invalid query parameter: \"peer\" is not supported by GET /v1/health/service/")]
    [InlineData("GET", "health/service/a?sameness-group=b", "", "\"sameness-group\" is not supported")]
    [InlineData("GET", "session/list?filter=a==b", "", "\"filter\" is not supported")]
    [InlineData("GET", "catalog/service/a?passing", "", "\"passing\" is not supported")]
    [InlineData("DELETE", "kv/shared?acquire=a", "", "\"acquire\" is not supported by DELETE /v1/kv/")]
    [InlineData("GET", "agent/members?segment=a", "", "Network segments")]
    [InlineData("PUT", Service + "?replace-existing-checks=no", """{"Name": "x"}""", "Invalid value for ?replace-existing-checks")]
    [InlineData("PUT", Service, """{"Name": "x", "Namespace": "b"}""", "Invalid field: \"Namespace\" - Namespaces are")]
    [InlineData("PUT", Service, """{"Name": "x", "Connect": {"SidecarService": {}}}""", "Connect is not supported: there is no service mesh here")]
    [InlineData("PUT", Service, """{"Name": "x", "connect": {"sidecar_service": {}}}""", "no service mesh")]
    [InlineData("PUT", Service, """{"Name": "x", "Proxy": {"Config": {"a": 1}}}""", "no service mesh")]
    [InlineData("PUT", Service, """{"Name": "x", "Checks": [{"UDP": "127.0.0.1:1", "Interval": "1s"}]}""", "Invalid check: UDP is not supported")]
    [InlineData("PUT", Service, """{"Name": "x", "Check": {"TTL": "1s", "Header": ["a"]}}""", "cannot unmarshal array")]
    [InlineData("PUT", Service, """{"Name": "x", "Ports": [{"Name": "a", "Port": 1}]}""", "exactly one port must be the default")]
    [InlineData("PUT", Catalog, """{"Node": "x", "Address": "a", "Service": {"Service": "x", "PeerName": "b"}}""", "PeerName is not supported")]
    [InlineData("PUT", Catalog, """{"Node": "x", "Address": "a", "Check": {"Name": "x", "Definition": {"SessionName": "s"}}}""", "SessionName is not")]
    [InlineData("PUT", "catalog/deregister", """{"Node": "x", "Partition": "b"}""", "Partitions are")]
    [InlineData("PUT", "session/create", """{"ServiceChecks": [{"ID": "a", "Namespace": "b"}]}""", "Namespaces are")]
    [InlineData("PUT", "txn", """[{"KV": {"Verb": "set", "Key": "shared", "Namespace": "b"}}]""", "Namespaces are")]
    [InlineData("PUT", "txn", """[{"KV": {"Verb": "set", "Key": "shared"}, "Node": {"Verb": "delete"}}]""", "are not supported")]
    public async Task A_parameter_or_field_that_would_have_no_effect_is_refused(string method, string path, string body, string text)
    {
        var answer = await SendAsync(method, path, body);
        Assert.Equal(400, answer.Status);
        Assert.Contains(text, answer.Body, StringComparison.Ordinal);
        Assert.Equal(404, (await SendAsync("GET", "kv/shared", "")).Status);
    }

    [Fact]
    public async Task A_namespace_in_a_header_is_refused_and_names_that_consul_lacks_too_are_reported()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/kv/a") { Headers = { { "X-Consul-Namespace", "b" } } };
        using var refused = await node.Consul.SendAsync(request);
        Assert.Equal(400, (int)refused.StatusCode);
        using var created = await node.Consul.PutAsync(new Uri("/v1/session/create?_=1&wait=1s", UriKind.Relative), new StringContent("""{"T\nL": "1h"}"""));
        Assert.Equal(200, (int)created.StatusCode);
        Assert.Equal(["_", "T%0AL"], created.Headers.GetValues(ConsulRequest.IgnoredHeader));
    }

    /// <summary>Random bodies made of known field names, with values of any type. None may cause an exception.</summary>
    [Theory]
    [InlineData(1)]
    public void Any_registration_is_read_or_refused(int seed)
    {
        var random = new Random(seed);
        string[] names =
        [
            "Name", "Service", "Check", "Checks", "TTL", "HTTP", "Interval", "Header", "Ports", "Port", "Default", "Locality", "Region", "Weights", "Passing",
            "TaggedAddresses", "Connect", "SidecarService", "Namespace", "Definition", "Meta", "Tags", "socket_path", "OutputMaxSize",
        ];
        string[] values = ["null", "true", "0", "1", "-1", "1e99", "\"\"", "\"a\"", "\"1s\"", "[]", "{}"];
        var accepted = 0;
        for (var i = 0; i < 3000; i++)
        {
            var json = ConsulJson.Parse(System.Text.Encoding.UTF8.GetBytes($$"""{"Name": "a", {{Fields(3)}} }"""));
            var request = new ConsulRequest(new Microsoft.AspNetCore.Http.DefaultHttpContext(), RequestTarget.Read("/v1/" + Service)!, 4 + Service.Length);
            foreach (var read in (Action[])
                [
                    () => BodyFields.Check(request, json), () => Gateway.Consul.Catalog.RegistrationReader.Service(json, "n", null),
                    () => Gateway.Consul.Catalog.CheckReader.External(json),
                ])
            {
                var failure = Record.Exception(read);
                Assert.True(failure is null or FormatException or ConsulRefusal, $"{json}: {failure}");
                accepted += failure is null ? 1 : 0;
            }
        }

        Assert.InRange(accepted, 1000, 8000);

        string Fields(int depth) =>
            string.Join(',', Enumerable.Range(0, 1 + random.Next(2)).Select(_ => $"\"{names[random.Next(names.Length)]}\": {Value(depth)}"));

        string Value(int depth) => (depth == 0 ? 0 : random.Next(3)) switch
        {
            0 => values[random.Next(values.Length)],
            1 => $"[{Value(depth - 1)}]",
            _ => $"{{{Fields(depth - 1)}}}",
        };
    }

    private async Task<JsonNode> GetAsync(string path) => (await node.Consul.GetFromJsonAsync<JsonNode>($"/v1/{path}"))!;

    private async Task<string> PutAsync(string path, string body)
    {
        var answer = await SendAsync("PUT", path, body);
        Assert.True(answer.Status == 200, $"{path}: {answer}");
        return answer.Body;
    }

    private async Task<(int Status, string Body)> SendAsync(string method, string path, string body)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), $"/v1/{path}") { Content = body.Length == 0 ? null : new StringContent(body) };
        using var response = await node.Consul.SendAsync(request);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
