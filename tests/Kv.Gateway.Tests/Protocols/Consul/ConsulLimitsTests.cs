using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests that small or anonymous requests cannot cause much work or take much memory.</summary>
public sealed class ConsulLimitsTests
{
    [Fact]
    public async Task Limits_apply_before_the_work_is_done()
    {
        var port = FreePorts.Next();
        await using var member = new AuthHost(
            "kv.auth.bcrypt-cost = 4, kv.limits.response-bytes = 2MiB, kv.consul.version = \"1.9.9\"",
            "--enable-consul", $"--listen-consul-urls=http://127.0.0.1:{port}", "--listen-consul-dns=");
        await member.InitializeAsync();
        await ConsulApiTests.Host.RegisteredAsync(member);
        await member.AddUserAsync("app", "consul/");
        await member.PermitAsync("app", "services/");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}"), Timeout = ServiceHost.Patience };

        // The body is never sent, so these responses prove that it is not read.
        foreach (var path in (string[])["agent/service/register", "agent/check/register", "agent/check/update/a", "catalog/register", "txn", "kv/a"])
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, port);
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"PUT /v1/{path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 400000\r\n\r\n"));
            using var reader = new StreamReader(client.GetStream());
            Assert.Equal("HTTP/1.1 403 Forbidden", await reader.ReadLineAsync().WaitAsync(ServiceHost.Patience));
        }

        Assert.Equal(403, (await SendAsync("catalog/nodes?filter=(")).Status);
        http.DefaultRequestHeaders.Add("X-Consul-Token", "app:app");
        Assert.Equal(500, (await SendAsync("catalog/nodes?filter=(&index=999999")).Status);
        Assert.Equal("1.9.9", (string)JsonNode.Parse((await SendAsync("agent/self")).Body)!["Config"]!["Version"]!);

        await SendAsync("kv/big/a", new string('a', 300_000));
        const string tree = """{"KV": {"Verb": "get-tree", "Key": "big/"}}""", set = """{"KV": {"Verb": "set", "Key": "written"}}""";
        var sets = Enumerable.Range(0, 100).Select(static i => $$$"""{"KV": {"Verb": "set", "Key": "many/{{{i}}}"}}""");
        await SendAsync("txn", $"[{string.Join(',', sets)}]");
        var trees = string.Join(',', Enumerable.Repeat("""{"KV": {"Verb": "get-tree", "Key": "many/"}}""", 64));
        Assert.Equal(413, (await SendAsync("txn", $"[{trees}]")).Status);
        Assert.Contains("kv.limits.response-bytes", (await SendAsync("txn", $"[{set}, {trees}]")).Body, StringComparison.Ordinal);
        Assert.Equal(404, (await SendAsync("kv/written")).Status);
        Assert.Equal(3, JsonNode.Parse((await SendAsync("txn", $"[{set}, {tree}, {tree}]")).Body)!["Results"]!.AsArray().Count);

        // Each check repeats the tags of its service.
        var checks = string.Join(',', Enumerable.Repeat("""{"TTL": "1h"}""", 30));
        var service = $$"""{"Name": "a", "Tags": ["{{new string('t', 100_000)}}"], "Checks": [{{checks}}]}""";
        Assert.Equal(200, (await SendAsync("agent/service/register", service)).Status);
        Assert.Equal((413, 413), ((await SendAsync("health/service/a")).Status, (await SendAsync("agent/checks?filter=Name==x")).Status));
        Assert.Equal(200, (await SendAsync("kv/big/a")).Status);               // the refused responses hold no memory

        for (var i = 0; i < 6; i++)
        {
            await SendAsync($"kv/big/{i}", new string('a', 300_000));
        }

        Assert.Equal((200, 200), ((await SendAsync("kv/big/?recurse")).Status, (await SendAsync("kv/big/?keys")).Status));

        async Task<(int Status, string Body)> SendAsync(string path, string? body = null)
        {
            var url = new Uri($"/v1/{path}", UriKind.Relative);
            using var response = await (body is null ? http.GetAsync(url) : http.PutAsync(url, new StringContent(body)));
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    [Fact]
    public void Responses_that_are_being_built_count_towards_the_limit()
    {
        var all = new FakeResponseMemory(static () => 1_000_000);
        using var second = new ResponseBudget(new ClientMemory(all, TimeProvider.System), long.MaxValue);
        using (var first = new ResponseBudget(new ClientMemory(all, TimeProvider.System), long.MaxValue))
        {
            Assert.True(first.TryGrowTo(1_000_000));
            Assert.Equal((true, false, 429), (second.TryGrowTo(1000), second.TryGrowTo(500_000), second.Refusal!.Status));
        }

        Assert.Equal((true, 500_000), (second.TryGrowTo(500_000), all.Held));
    }

    [Fact]
    public void Responses_that_grow_side_by_side_share_the_limit()
    {
        var all = new FakeResponseMemory(static () => 1_000_000);
        using var first = new ResponseBudget(new ClientMemory(all, TimeProvider.System), 1_000_000);
        using var second = new ResponseBudget(new ClientMemory(all, TimeProvider.System), 1_000_000);
        Assert.True(first.TryGrowTo(300_000) && second.TryGrowTo(300_000) && first.TryGrowTo(700_000));
        Assert.Equal((false, 429, 1_000_000), (second.TryGrowTo(400_000), second.Refusal!.Status, all.Held));
    }

    [Theory]
    [InlineData(0, 413)]
    [InlineData(20_000, 413)]
    [InlineData(450_000, 413)]
    [InlineData(600_000, 429)]
    public void A_response_above_the_limit_is_too_large_unless_others_hold_most_of_the_memory(int heldByOthers, int status)
    {
        var all = new FakeResponseMemory(static () => 1_000_000);
        all.Hold(heldByOthers);
        using var budget = new ResponseBudget(new ClientMemory(all, TimeProvider.System), 1_000_000);

        var bytes = 0;
        while (budget.TryGrowTo(bytes))
        {
            bytes += 10_000;
        }

        Assert.Equal(status, budget.Refusal!.Status);
    }

    [Fact]
    public void A_response_reaches_its_own_limit_beside_a_full_store()
    {
        var sizes = new MemoryBudget(HeapBytes: 192 << 20);
        var all = new FakeResponseMemory(() => sizes.TransitReserveBytes) { ExcessBytes = sizes.TransitReserveBytes };
        using var budget = new ResponseBudget(new ClientMemory(all, TimeProvider.System), sizes.ResponseBytes);

        Assert.True(budget.TryGrowTo(sizes.TransitReserveBytes));
        Assert.True(budget.TryGrowTo(sizes.ResponseBytes));
        Assert.False(budget.TryGrowTo(sizes.ResponseBytes + 1));
        Assert.Equal(413, budget.Refusal!.Status);
    }

    [Fact]
    public void A_response_does_not_outgrow_the_shared_limit_and_its_excess_and_the_refusal_is_reported()
    {
        var all = new FakeResponseMemory(static () => 600_000) { ExcessBytes = 50_000 };
        using var budget = new ResponseBudget(new ClientMemory(all, TimeProvider.System), 1_000_000);

        Assert.Equal((true, false, 429), (budget.TryGrowTo(600_000), budget.TryGrowTo(700_000), budget.Refusal!.Status));
        Assert.Equal(1, all.Refusals);
    }

    [Theory]
    [InlineData(1)]
    public void A_buffer_returns_the_bytes_that_were_written(int seed)
    {
        var random = new Random(seed);
        for (var run = 0; run < 50; run++)
        {
            var (buffer, expected) = (new ResponseBuffer(null), new ArrayBufferWriter<byte>());
            for (var writes = random.Next(12); writes > 0; writes--)
            {
                var hint = random.Next(1 << random.Next(18));
                var bytes = buffer.GetSpan(hint)[..random.Next(hint + 1)];
                random.NextBytes(bytes);
                expected.Write(bytes);
                buffer.Advance(bytes.Length);
            }

            Assert.True(expected.WrittenSpan.SequenceEqual(buffer.Finish().ToArray()), $"run {run}");
        }
    }
}
