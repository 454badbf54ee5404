using System.Text;
using Grpc.Core;
using Kv.Actors.Adapters.V2;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.Ui;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests;

/// <summary>
/// Tests each call that can be the first to find a damaged, superseded value on a single member: that of the key <c>k</c> at revision 2, which 3 supersedes.
/// </summary>
public sealed class LostValueApiTests : IAsyncLifetime
{
    private const string Lost = "kvactors: the value of an old revision is damaged on this member's disk";
    private readonly Member _node = new();

    private static RangeRequest OldRange => new() { Key = B("k"), Revision = 2 };

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        await _node.Kv.PutAsync(new PutRequest { Key = B("k"), Value = B("old") });
        await _node.Kv.PutAsync(new PutRequest { Key = B("k"), Value = B("new") });
        await DamageAsync("k");
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_streamed_range_gets_the_error()
    {
        using var stream = _node.Kv.RangeStream(OldRange);
        Assert.Equal((StatusCode.DataLoss, Lost), await FailureOfAsync(stream.ResponseStream));
        await AssertServesAsync();
    }

    [Fact]
    public async Task A_transaction_that_only_reads_gets_the_error()
    {
        await FailsAsync(StatusCode.DataLoss, Lost, _node.Kv.TxnAsync(new TxnRequest { Success = { new RequestOp { RequestRange = OldRange } } }));
        await AssertServesAsync();
    }

    /// <summary>Regression: a put stopped the member, although it supersedes the value, and a delete failed as if by a bug.</summary>
    [Theory]
    [InlineData("put", 10)]
    [InlineData("delete", 10)]
    [InlineData("put in a transaction", 10)]
    [InlineData("put in a transaction", 30_000)]                // read by the response's encoder
    [InlineData("delete in a transaction", 10)]
    [InlineData("delete in a transaction", 30_000)]
    public async Task A_write_that_asks_for_a_damaged_previous_value_takes_effect_and_gets_the_error(string write, int valueBytes)
    {
        await _node.Kv.PutAsync(new PutRequest { Key = B("current"), Value = B(new string('v', valueBytes)) });
        await DamageAsync("current");

        var put = new PutRequest { Key = B("current"), Value = B("replaced"), PrevKv = true };
        var delete = new DeleteRangeRequest { Key = B("current"), PrevKv = true };
        var call = write switch
        {
            "put" => FailsAsync(StatusCode.DataLoss, Lost, _node.Kv.PutAsync(put)),
            "delete" => FailsAsync(StatusCode.DataLoss, Lost, _node.Kv.DeleteRangeAsync(delete)),
            "put in a transaction" => FailsInTxnAsync(new RequestOp { RequestPut = put }),
            _ => FailsInTxnAsync(new RequestOp { RequestDeleteRange = delete }),
        };
        await call;

        var after = await _node.Kv.RangeAsync(new RangeRequest { Key = B("current") });
        string[] expected = write.StartsWith("put", StringComparison.Ordinal) ? ["replaced"] : [];
        Assert.Equal(expected, after.Kvs.Select(static kv => kv.Value.ToStringUtf8()));
        Assert.Equal(5, _node.Node.LostValuesEnd);
        await _node.Node.CheckpointAsync(CancellationToken.None);

        Task FailsInTxnAsync(RequestOp op) => FailsAsync(StatusCode.DataLoss, Lost, _node.Kv.TxnAsync(new TxnRequest { Success = { op } }));
    }

    [Fact]
    public async Task A_long_response_with_a_damaged_previous_value_breaks_off()
    {
        await _node.Kv.PutAsync(new PutRequest { Key = B("current"), Value = B(new string('v', 1_000_000)) });
        await DamageAsync("current");

        var delete = new DeleteRangeRequest { Key = B("current"), PrevKv = true };
        var failure = await Assert.ThrowsAsync<RpcException>(() => _node.Kv.DeleteRangeAsync(delete).ResponseAsync.WaitAsync(ServiceHost.Patience));
        Assert.Equal(StatusCode.Unavailable, failure.StatusCode);
        Assert.Empty((await _node.Kv.RangeAsync(new RangeRequest { Key = B("current") })).Kvs);
        await AssertServesAsync();
    }

    /// <summary>Clients repeat such a read on another member.</summary>
    [Fact]
    public async Task A_read_of_a_damaged_current_value_is_told_that_the_member_stops()
    {
        await _node.Kv.PutAsync(new PutRequest { Key = B("current"), Value = B("value") });
        await DamageAsync("current");
        await FailsAsync(StatusCode.Unavailable, "etcdserver: server stopped", _node.Kv.RangeAsync(new RangeRequest { Key = B("current") }));
        Assert.True(_node.Node.Ended.IsCompleted);
    }

    [Fact]
    public async Task A_snapshot_that_finds_a_damaged_current_value_is_told_that_the_member_stops()
    {
        await _node.Kv.CompactAsync(new CompactionRequest { Revision = 3, Physical = true });
        await _node.Kv.PutAsync(new PutRequest { Key = B("current"), Value = B("value") });
        await DamageAsync("current");
        using var stream = _node.Maintenance.Snapshot(new SnapshotRequest());
        var (code, _) = await FailureOfAsync(stream.ResponseStream);
        Assert.Equal(StatusCode.Unavailable, code);
    }

    /// <summary>Regression: the answer was empty, and the log had an unhandled exception.</summary>
    [Fact]
    public async Task A_read_through_Consul_s_API_is_told_that_the_member_stops()
    {
        var url = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var member = new Member("--enable-consul", $"--listen-consul-urls={url}", "--listen-consul-dns=");
        await member.InitializeAsync();
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        var key = new Uri($"{url}/v1/kv/current");
        using var value = new StringContent("value");
        using var put = await http.PutAsync(key, value);
        put.EnsureSuccessStatusCode();
        await member.Node.CheckpointAsync(CancellationToken.None);
        await Eventually.HoldsAsync(() => member.Node.PublishedState.Current.Kv.Get("consul/kv/current"u8)?.InFile is not null);
        new DataFiles(member.Node.Settings.DataDir).DamageValue("consul/kv/current");

        using var read = await http.GetAsync(key);
        Assert.Equal((500, "etcdserver: server stopped"), ((int)read.StatusCode, await read.Content.ReadAsStringAsync()));
    }

    [Fact]
    public async Task The_hash_of_the_database_gets_the_error()
    {
        await FailsAsync(StatusCode.DataLoss, Lost, _node.Maintenance.HashAsync(new HashRequest()));
        await AssertServesAsync();
    }

    [Fact]
    public async Task A_snapshot_fails_and_names_the_compaction_that_helps()
    {
        using var stream = _node.Maintenance.Snapshot(new SnapshotRequest());
        var (code, detail) = await FailureOfAsync(stream.ResponseStream);
        Assert.Equal(StatusCode.DataLoss, code);
        Assert.Contains("compact to revision 3", detail, StringComparison.Ordinal);
        await AssertServesAsync();
    }

    [Fact]
    public async Task A_watch_ends_with_an_error_and_is_cancelled_when_it_is_resumed()
    {
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = B("k"), StartRevision = 2 } };
        using var first = _node.Watch.Watch();
        await first.RequestStream.WriteAsync(create);
        Assert.Equal((StatusCode.Unavailable, Lost), await FailureOfAsync(first.ResponseStream));

        using var resumed = _node.Watch.Watch();
        await resumed.RequestStream.WriteAsync(create);
        var cancelled = await resumed.ResponseStream.ReadAllAsync().FirstAsync(static response => !response.Created);
        Assert.Equal((true, 3, Lost), (cancelled.Canceled, cancelled.CompactRevision, cancelled.CancelReason));
        await AssertServesAsync();
    }

    [Theory]
    [InlineData("/v3/kv/range", """{"key": "aw==", "revision": 2}""")]
    [InlineData("/v3/watch", """{"create_request": {"key": "aw==", "start_revision": 2}}""")]
    [InlineData("/v3/undo/preview", """{"all": true, "to": "2"}""")]
    public async Task A_call_over_HTTP_gets_the_error(string path, string body)
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var response = await http.PostAsync(new Uri($"http://{_node.Endpoint}{path}"), content);
        Assert.Contains("the value of an old revision is damaged", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        await AssertServesAsync();
    }

    /// <summary>Regression: the new voter could not get its snapshot, and without it the cluster could not compact.</summary>
    [Fact]
    public async Task A_new_voter_is_refused_until_a_compaction_has_removed_the_value()
    {
        var add = new MemberAddRequest { PeerURLs = { $"http://127.0.0.1:{FreePorts.Next()}" } };
        await FailsAsync(StatusCode.DataLoss, Lost, _node.Cluster.MemberAddAsync(add));
        await AssertServesAsync();

        await _node.Kv.CompactAsync(new CompactionRequest { Revision = 3 });
        Assert.Equal(2, (await _node.Cluster.MemberAddAsync(add)).Members.Count);
    }

    /// <summary>Regression: the first wait broke off, and later ones got an empty answer at once, so that clients repeated them without end.</summary>
    [Fact]
    public async Task A_wait_of_the_v2_API_ends_and_is_then_told_that_the_history_is_cleared()
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://{_node.Endpoint}"), Timeout = ServiceHost.Patience };
        foreach (var value in (string[])["old", "new"])
        {
            using var put = await http.PutAsync(new Uri($"/v2/keys/v?value={value}", UriKind.Relative), null);
            put.EnsureSuccessStatusCode();
        }

        await DamageAsync(Encoding.UTF8.GetString(V2Keys.Event));

        const string Wait = "/v2/keys/v?wait=true&waitIndex=4";
        Assert.Equal((200, ""), await _node.GetAsync(Wait));
        Assert.Contains("the requested history has been cleared [6/4]", (await _node.GetAsync(Wait)).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_history_in_the_web_UI_gets_the_error()
    {
        using var page = new UiClient(_node.Endpoint);
        var (_, answer) = await page.AskAsync($"api/history?key={UiClient.Q("k")}");
        Assert.Equal(Lost, (string?)answer!["message"]);
        await AssertServesAsync();
    }

    private static async Task<(StatusCode Code, string Detail)> FailureOfAsync<T>(IAsyncStreamReader<T> stream)
    {
        var failure = await Assert.ThrowsAsync<RpcException>(() => stream.ReadAllAsync().CountAsync().AsTask().WaitAsync(ServiceHost.Patience));
        return (failure.StatusCode, failure.Status.Detail);
    }

    /// <summary>Moves all values to segments, and damages the first one of a key.</summary>
    private async Task DamageAsync(string key)
    {
        await _node.Node.CheckpointAsync(CancellationToken.None);
        await Eventually.HoldsAsync(() => _node.Node.PublishedState.Current.Kv.Records().All(static record => record.InFile is not null));
        new DataFiles(_node.Node.Settings.DataDir).DamageValue(key);
    }

    /// <summary>Checks that the member has raised its alarm, and still reads and writes.</summary>
    private async Task AssertServesAsync()
    {
        Assert.Equal(1, _node.Node.Metrics.LostValues.Value);
        var put = await _node.Kv.PutAsync(new PutRequest { Key = B("k"), PrevKv = true });
        Assert.Equal(B("new"), put.PrevKv.Value);
    }

    private sealed class Member(params string[] flags)
        : NodeHost("kv.store { value-memory-bytes = 0, scrub-bytes-per-second = 0 }", ["--enable-v2", .. flags]);
}
