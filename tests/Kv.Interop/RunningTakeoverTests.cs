using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests taking over from a real etcd while its clients write. No acknowledged write may be lost, despite failures during the takeover.</summary>
[SystemTier(Suite.Core)]
public sealed class RunningTakeoverTests : IDisposable
{
    private static readonly Dictionary<string, string> _api3 = new() { ["ETCDCTL_API"] = "3" };
    /// <summary>The largest value that etcd accepts by default.</summary>
    private static readonly string _largest = new('x', 1_572_864 - 100);

    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);
    private readonly string _scratch = Directory.CreateTempSubdirectory("kv-running-").FullName;
    private readonly HttpClient _http = new() { Timeout = _patience };
    private readonly int _client = FreePorts.Next();
    private readonly int _peer = FreePorts.Next();

    private string Etcd => $"http://127.0.0.1:{_client}";

    public void Dispose()
    {
        _http.Dispose();
        Directory.Delete(_scratch, recursive: true);
    }

    [InteropFact("etcdctl", "etcd")]
    public async Task Writing_clients_switch_over_and_lose_nothing()
    {
        var ours = KvServer.Prepare("default", $"--take-over-from={Etcd}");
        var launched = ours.LaunchAsync();
        await UntilAsync(
            () => Task.FromResult(ours.Log.Contains("taking over: interrupted, trying again", StringComparison.Ordinal)), "nothing tells that nobody answers");
        var etcd = StartEtcd();
        await PutUntilAsync([Etcd], "first", "1");
        await PutUntilAsync([Etcd], "largest", _largest);       // arrives as a record of the snapshot
        await PostAsync(Etcd, "lease/grant", """{"ID":7,"TTL":600}""");
        await PostAsync(Etcd, "kv/put", Json(("key", Base64("leased")), ("value", Base64("v")), ("lease", "7")));
        using var over = new CancellationTokenSource();
        var acknowledged = new ConcurrentDictionary<string, int>();
        var writers = Enumerable.Range(0, 4).Select(writer => WriteAsync($"w{writer}", [Etcd, ours.Url], acknowledged, over.Token)).ToList();
        await using (ours)
        {
            await launched;
            Assert.Contains(
                "takes no writes before the switch", (string)(await PostAsync(ours.Url, "kv/put", Json(("key", Base64("a")))))["message"]!,
                StringComparison.Ordinal);

            await etcd.KillAsync();                            // the link breaks
            etcd.Dispose();
            etcd = StartEtcd();
            await PutUntilAsync([Etcd], "largest", _largest);   // arrives as a watch event
            await UntilAsync(
                async () => (string?)(await PostAsync(ours.Url, "kv/range", $$"""{"key":"{{Base64("largest")}}","keys_only":true}"""))["kvs"]?[0]?["version"]
                    is not (null or "1"),
                "the second value is not followed");

            await ours.KillAsync();                            // the next writes are compacted while the follower is down
            await PutUntilAsync([Etcd], "second", "1");
            await PutUntilAsync([Etcd], "second", "2");
            var compacted = await RevisionAsync(Etcd);
            await PostAsync(Etcd, "kv/compaction", Json(("revision", compacted.ToString(CultureInfo.InvariantCulture))));
            await ours.LaunchAsync();
            await UntilAsync(() => Task.FromResult(ours.Log.Contains("copying a new snapshot", StringComparison.Ordinal)), "the compaction is not noticed");

            JsonNode switched = new JsonObject();
            await UntilAsync(
                async () => (string?)(switched = await PostAsync(ours.Url, "takeover/switch", "{}"))["message"] is not { } message
                    || !message.Contains("still being copied", StringComparison.Ordinal),
                "the copy does not end");
            Assert.True(switched["message"] is null, $"{switched}\n{ours.Log}");
            var last = long.Parse((string)switched["header"]!["revision"]!, CultureInfo.InvariantCulture);
            Assert.Contains("corrupt", (string)(await PostAsync(Etcd, "kv/put", Json(("key", Base64("late")))))["message"]!, StringComparison.Ordinal);

            // Both may have the same cluster id, and Patroni ignores a member whose term has fallen.
            Assert.InRange(await TermAsync(ours.Url), await TermAsync(Etcd) + 1, long.MaxValue);

            // A watch can resume here from any revision of the old cluster, and gets the same events.
            var theirs = await EventsAsync(Etcd, compacted + 1, last);
            Assert.Equal(theirs, await EventsAsync(ours.Url, compacted + 1, last));
            Assert.True(theirs.Count > 0, "nobody wrote after the compaction");

            Assert.Equal(await HashAsync($"127.0.0.1:{_client}", last), await HashAsync(ours.Endpoint, last));

            var before = acknowledged.ToArray();
            await UntilAsync(() => Task.FromResult(before.All(pair => acknowledged[pair.Key] > pair.Value + 2)), "the writers do not go on");
            await over.CancelAsync();
            await Task.WhenAll(writers);
            foreach (var (key, value) in acknowledged)
            {
                Assert.True(int.Parse(await GetAsync(ours.Url, key), CultureInfo.InvariantCulture) >= value, $"{key} is older than {value}");
            }

            var lease = await PostAsync(ours.Url, "lease/timetolive", """{"ID":7,"keys":true}""");
            Assert.Equal(("600", Base64("leased")), ((string)lease["grantedTTL"]!, (string)lease["keys"]![0]!));
            Assert.InRange(int.Parse((string)lease["TTL"]!, CultureInfo.InvariantCulture), 300, 602);
            await ours.KillAsync();
            await ours.LaunchAsync();                          // the flag is still there
            Assert.Equal("2", await GetAsync(ours.Url, "second"));
            await PutUntilAsync([ours.Url], "third", "3");
            await etcd.KillAsync();
            etcd.Dispose();

            // Move the data back to etcd.
            var saved = Path.Combine(_scratch, "back.db");
            (await CtlAsync(["--endpoints", ours.Endpoint, "snapshot", "save", saved])).Succeeded();
            Directory.Delete(Path.Combine(_scratch, "etcd"), recursive: true);
            (await CtlAsync(
                ["snapshot", "restore", saved, "--data-dir", Path.Combine(_scratch, "etcd"), "--initial-cluster", $"default=http://127.0.0.1:{_peer}",
                 "--initial-advertise-peer-urls", $"http://127.0.0.1:{_peer}"])).Succeeded();
            etcd = StartEtcd();
            await PutUntilAsync([Etcd], "fourth", "4");
            Assert.Equal("3", await GetAsync(Etcd, "third"));
            await etcd.KillAsync();
            etcd.Dispose();
        }
    }

    [InteropFact("etcdctl", "etcd")]
    public async Task A_cluster_that_has_its_own_data_does_not_take_over()
    {
        await using var ours = await KvServer.StartAsync();
        await PutUntilAsync([ours.Url], "own", "1");
        await ours.KillAsync();
        ours.UseFlags($"--take-over-from={Etcd}");
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(ours.LaunchAsync);
        Assert.Contains(
            "--take-over-from is for a new cluster, but this cluster has data of its own, at revision 2", refused.Message, StringComparison.Ordinal);
        ours.UseFlags();
        await ours.LaunchAsync();
        Assert.Equal("1", await GetAsync(ours.Url, "own"));
    }

    [InteropFact("etcdctl", "etcd")]
    public async Task Three_members_take_over_users_from_an_etcd_with_tls()
    {
        using var certificates = new Certificates();
        var (cert, key) = certificates.Make("server", "127.0.0.1");
        var etcd = StartEtcd("https", $"--cert-file={cert}", $"--key-file={key}");
        string[] secure = ["--endpoints", $"https://127.0.0.1:{_client}", "--cacert", certificates.AuthorityFile, "--insecure-transport=false"];
        await UntilAsync(async () => (await CtlAsync([.. secure, "put", "app/a", "1"])).ExitCode == 0, "etcd does not start");
        foreach (var command in (string[][])[
            ["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["role", "add", "app"],
            ["role", "grant-permission", "app", "--prefix=true", "readwrite", "app/"],
            ["user", "add", "alice:hers"], ["user", "grant-role", "alice", "app"], ["auth", "enable"]])
        {
            (await CtlAsync([.. secure, .. command])).Succeeded();
        }

        var password = Path.Combine(_scratch, "password");
        await File.WriteAllTextAsync(password, "secret\n");
        foreach (var (wrong, reason) in ((string[], string)[])[
            ([], "the remote certificate is invalid"), ([$"--take-over-cacert={certificates.AuthorityFile}"], "user name is empty"),
            ([$"--take-over-cacert={certificates.AuthorityFile}", "--take-over-user=alice", $"--take-over-password-file={password}"],
                "authentication failed, invalid user ID or password")])
        {
            await using var stranger = KvServer.Prepare("default", [$"--take-over-from=https://127.0.0.1:{_client}", .. wrong]);
            Assert.Contains(reason, (await Assert.ThrowsAsync<InvalidOperationException>(stranger.LaunchAsync)).Message, StringComparison.OrdinalIgnoreCase);
        }

        await using var members = await ProcessCluster.StartAsync(
            3, $"--take-over-from=https://127.0.0.1:{_client}", $"--take-over-cacert={certificates.AuthorityFile}",
            "--take-over-user=root", $"--take-over-password-file={password}");
        try
        {
            await Task.WhenAll(members.Select(FollowedAsync));
            if ((await CtlAsync([.. secure, "--user", "root:secret", "endpoint", "status", "-w", "json"]))
                .Succeeded().Contains("\"version\":\"3.4", StringComparison.Ordinal))
            {
                // This etcd does not report when a user loses a permission.
                Assert.Contains(
                    "permission denied", (await CtlAsync(["--endpoints", members[0].Endpoint, "--user", "alice:hers", "get", "app/a"])).Error,
                    StringComparison.Ordinal);
                Assert.Equal("app/a\n1\n", (await CtlAsync(["--endpoints", members[0].Endpoint, "--user", "root:secret", "get", "app/a"])).Succeeded());
            }

            (await CtlAsync([.. secure, "--user", "alice:hers", "put", "app/a", "2"])).Succeeded();
            (await CtlAsync([.. secure, "--user", "root:secret", "user", "passwd", "alice", "--interactive=false"], "changed\n")).Succeeded();

            var login = await PostAsync(members[1].Url, "auth/authenticate", """{"name":"root","password":"secret"}""");
            var refused = await PostAsync(members[1].Url, "takeover/switch", "{}");
            Assert.Contains("user name is empty", (string)refused["message"]!, StringComparison.Ordinal);
            var switched = await PostAsync(members[1].Url, "takeover/switch", "{}", (string)login["token"]!);
            Assert.True(switched["message"] is null, $"{switched}\n{string.Join('\n', members.Select(static member => member.Log))}");

            foreach (var member in members)
            {
                string[] alice = ["--endpoints", member.Endpoint, "--user", "alice:changed"];
                Assert.Equal("app/a\n2\n", (await CtlAsync([.. alice, "get", "app/a"])).Succeeded());
                Assert.Contains("permission denied", (await CtlAsync([.. alice, "put", "other", "1"])).Error, StringComparison.Ordinal);
                (await CtlAsync([.. alice, "put", "app/b", "1"])).Succeeded();
            }
        }
        finally
        {
            await etcd.KillAsync();
            etcd.Dispose();
        }
    }

    /// <summary>The source is also this service, because it reports its auth revision, as etcd does from 3.5 on.</summary>
    [InteropFact("etcdctl")]
    public async Task A_user_who_lost_a_permission_at_the_source_cannot_read_later_writes()
    {
        await using var theirs = await KvServer.StartAsync();
        foreach (var command in (string[][])[
            ["put", "app/a", "old"], ["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["role", "add", "app"],
            ["role", "grant-permission", "app", "--prefix=true", "read", "app/"], ["user", "add", "alice:hers"],
            ["user", "grant-role", "alice", "app"], ["auth", "enable"]])
        {
            (await CtlAsync(["--endpoints", theirs.Endpoint, .. command])).Succeeded();
        }

        var password = Path.Combine(_scratch, "password");
        await File.WriteAllTextAsync(password, "secret\n");
        await using var ours = KvServer.Prepare("default", $"--take-over-from={theirs.Url}", "--take-over-user=root", $"--take-over-password-file={password}");
        await ours.LaunchAsync();
        string[] alice = ["--endpoints", ours.Endpoint, "--user", "alice:hers", "get", "app/a", "--print-value-only"];
        await UntilAsync(async () => (await CtlAsync(alice)).Output == "old\n", "the right to read is not copied");

        string[] root = ["--endpoints", theirs.Endpoint, "--user", "root:secret"];
        (await CtlAsync([.. root, "user", "revoke-role", "alice", "app"])).Succeeded();
        (await CtlAsync([.. root, "put", "app/a", "new"])).Succeeded();
        await UntilAsync(
            async () =>
            {
                var read = await CtlAsync(alice);
                Assert.NotEqual("new\n", read.Output);
                return read.Error.Contains("permission denied", StringComparison.Ordinal);
            },
            "the right is not lost");
    }

    private BackgroundProcess StartEtcd(string scheme = "http", params string[] flags) => BackgroundProcess.Start(
        "etcd",
        [
            "--data-dir", Path.Combine(_scratch, "etcd"), $"--listen-client-urls={scheme}://127.0.0.1:{_client}",
            $"--advertise-client-urls={scheme}://127.0.0.1:{_client}",
            $"--listen-peer-urls=http://127.0.0.1:{_peer}", $"--initial-advertise-peer-urls=http://127.0.0.1:{_peer}",
            $"--initial-cluster=default=http://127.0.0.1:{_peer}",
            "--log-level=error", .. flags,
        ],
        static _ => { });

    private static Task<CommandResult> CtlAsync(string[] arguments, string? input = null) =>
        Command.RunAsync("etcdctl", ["--dial-timeout=5s", "--command-timeout=10s", .. arguments], input, _api3);

    /// <summary>Writes increasing numbers to one key at any endpoint that accepts them, like a client that is configured with both clusters.</summary>
    private async Task WriteAsync(string key, string[] endpoints, ConcurrentDictionary<string, int> acknowledged, CancellationToken over)
    {
        for (var value = 1; !over.IsCancellationRequested; value++)
        {
            await PutUntilAsync(endpoints, key, value.ToString(CultureInfo.InvariantCulture));
            acknowledged[key] = value;
        }
    }

    private Task PutUntilAsync(string[] endpoints, string key, string value)
    {
        var attempt = 0;
        return UntilAsync(
            async () => (await PostAsync(
                endpoints[attempt++ % endpoints.Length], "kv/put", Json(("key", Base64(key)), ("value", Base64(value)))))["header"] is not null,
            $"{key} cannot be written");
    }

    /// <summary>Waits until a server has the revision that etcd has now.</summary>
    private async Task FollowedAsync(KvServer server)
    {
        JsonNode? status = null;
        await UntilAsync(
            async () =>
            {
                status = await PostAsync(server.Url, "takeover/status", "{}");
                return (string?)status["phase"] == "following"
                    || (string?)status["message"] is { } message && message.Contains("user name is empty", StringComparison.Ordinal);
            },
            $"it does not follow: {status}\n{server.Log}");
    }

    /// <summary>The hash of all keys and their history up to a revision.</summary>
    private static async Task<string> HashAsync(string endpoint, long revision)
    {
        var answer = (await CtlAsync(
            ["--endpoints", endpoint, "endpoint", "hashkv", $"--rev={revision.ToString(CultureInfo.InvariantCulture)}", "-w", "json"])).Succeeded();
        return JsonNode.Parse(answer)![0]!["HashKV"]!["hash"]!.ToString();
    }

    private async Task<long> RevisionAsync(string url) =>
        long.Parse((string)(await PostAsync(url, "kv/range", Json(("key", Base64("first")))))["header"]!["revision"]!, CultureInfo.InvariantCulture);

    private async Task<long> TermAsync(string url)
    {
        var status = await PostAsync(url, "maintenance/status", "{}");
        return long.Parse((string)status["raftTerm"]!, CultureInfo.InvariantCulture);
    }

    private async Task<string> GetAsync(string url, string key) =>
        Encoding.UTF8.GetString(Convert.FromBase64String((string)(await PostAsync(url, "kv/range", Json(("key", Base64(key)))))["kvs"]![0]!["value"]!));

    /// <summary>Watches all keys from one revision to another.</summary>
    private async Task<List<string>> EventsAsync(string url, long from, long to)
    {
        var body = $$$"""{"create_request":{"key":"AA==","range_end":"AA==","start_revision":"{{{from}}}"}}""";
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{url}/v3/watch") { Content = new StringContent(body, Encoding.UTF8, "application/json") };
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        var events = new List<string>();
        while (true)
        {
            var line = await lines.ReadLineAsync().WaitAsync(_patience)
                ?? throw new InvalidOperationException($"the watch at {url} ended after {events.Count} events");
            foreach (var change in JsonNode.Parse(line)!["result"]!["events"]?.AsArray() ?? [])
            {
                var revision = long.Parse((string)change!["kv"]!["mod_revision"]!, CultureInfo.InvariantCulture);
                if (revision > to)
                {
                    return events;
                }

                events.Add(change.ToJsonString());
                if (revision == to)
                {
                    return events;
                }
            }
        }
    }

    private async Task<JsonNode> PostAsync(string url, string path, string body, string? token = null)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"{url}/v3/{path}")
            {
                Content = new StringContent(body, Encoding.UTF8, "application/json"),
            };
            if (token is not null)
            {
                request.Headers.TryAddWithoutValidation("Authorization", token);
            }

            using var response = await _http.SendAsync(request);
            return (await response.Content.ReadFromJsonAsync<JsonNode>())!;
        }
        catch (Exception down) when (down is HttpRequestException or SocketException)
        {
            return new JsonObject { ["message"] = down.Message };
        }
    }

    private static Task UntilAsync(Func<Task<bool>> ask, string otherwise) => Eventually.HoldsAsync(ask, text: otherwise);

    private static string Json(params (string Name, string Value)[] fields) =>
        new JsonObject(fields.Select(static field => KeyValuePair.Create(field.Name, (JsonNode?)field.Value))).ToJsonString();

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
}
