using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests;

/// <summary>Tests that responses which exceed the memory for responses arrive complete, and hold little of it while their client does not read.</summary>
public sealed class LargeResponseTests : IAsyncDisposable
{
    private const int Keys = 200, ValueBytes = 100_000;

    private static readonly ByteString _from = B("consul/kv/jobs/"), _to = B("consul/kv/jobs0");
    private static readonly RangeRequest _list = new() { Key = _from, RangeEnd = _to };
    private static readonly DeleteRangeRequest _delete = new() { Key = _from, RangeEnd = _to };
    private static readonly TxnRequest _take = new() { Success = { new RequestOp { RequestRange = _list }, new RequestOp { RequestDeleteRange = _delete } } };

    private readonly HttpClient _http = new() { Timeout = ServiceHost.Patience };
    private readonly string _consul = $"http://127.0.0.1:{FreePorts.Next()}";
    private Member _node = null!;

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _node.DisposeAsync();
    }

    /// <summary>Regression: a transaction that read and deleted the keys got an error, although they were deleted.</summary>
    [Theory]
    [InlineData("built-in")]
    [InlineData("aspnetcore")]
    public async Task A_transaction_and_its_events_are_streamed_in_gRPC(string server)
    {
        await StartAsync(server);
        (await StallAsync(Call("KV/Range", _list))).Dispose();
        await ReleasedAsync();

        using var taking = await StallAsync(Call("KV/Txn", _take));
        var taken = TxnResponse.Parser.ParseFrom((await taking.Content.ReadAsByteArrayAsync()).AsSpan(5));
        Assert.Equal(["0"], taking.TrailingHeaders.GetValues("grpc-status"));
        AssertTaken(taken);
        await ReleasedAsync();

        using var watch = _node.Watch.Watch();
        await watch.RequestStream.WriteAsync(WatchFrom(taken));
        await AssertHoldsLittleAsync();
        AssertEvents(await watch.ResponseStream.ReadAllAsync().FirstAsync(static response => !response.Created));
        await ReleasedAsync();
    }

    [Fact]
    public async Task A_transaction_and_its_events_are_streamed_in_JSON()
    {
        await StartAsync();
        (await StallAsync(Post("kv/range", _list))).Dispose();
        await ReleasedAsync();

        var taken = TxnResponse.Parser.ParseJson(await ReadAsync(Post("kv/txn", _take)));
        AssertTaken(taken);

        using var watch = await StallAsync(Post("watch", WatchFrom(taken)));
        using var lines = new StreamReader(await watch.Content.ReadAsStreamAsync());
        Assert.Contains("created", await lines.ReadLineAsync(), StringComparison.Ordinal);
        var events = await lines.ReadLineAsync();
        AssertEvents(WatchResponse.Parser.ParseJson(JsonNode.Parse(events!)!["result"]!.ToJsonString()));
        await ReleasedAsync();

        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{_node.Endpoint}/v3/watch"), default);
        await socket.SendAsync(Encoding.UTF8.GetBytes(WatchFrom(taken).ToString()), WebSocketMessageType.Text, endOfMessage: true, CancellationToken.None);
        Assert.Contains("created", await ReceiveAsync(socket), StringComparison.Ordinal);
        await AssertHoldsLittleAsync();
        Assert.Equal(events, await ReceiveAsync(socket));
    }

    [Theory]
    [InlineData("built-in", "gRPC")]
    [InlineData("built-in", "transaction")]
    [InlineData("aspnetcore", "gRPC")]
    [InlineData("built-in", "JSON")]
    [InlineData("built-in", "Consul")]
    public async Task A_large_read_keeps_its_room_until_it_is_sent_and_stalled_ones_do_not_keep_others_out(string server, string way)
    {
        await StartAsync(server);
        var gate = _node.Node.Gate;
        List<HttpResponseMessage> stalled = [await StallAsync(Request())];
        Assert.Equal(1, gate.LargeReads);

        for (var i = 0; i < RequestGate.ReadsPerProcessor * Environment.ProcessorCount; i++)
        {
            stalled.Add(await _http.SendAsync(Request(), HttpCompletionOption.ResponseHeadersRead));
        }

        Assert.InRange(gate.LargeReads, 1, stalled.Count - 1);
        var last = await stalled[^1].Content.ReadAsByteArrayAsync().WaitAsync(ServiceHost.Patience);
        Assert.True(last.Length > Keys * ValueBytes);
        stalled.ForEach(static response => response.Dispose());
        await Eventually.HoldsAsync(() => gate.LargeReads == 0);

        HttpRequestMessage Request() => way switch
        {
            "gRPC" => Call("KV/Range", _list),
            "transaction" => Call("KV/Txn", new TxnRequest { Success = { _take.Success[0] } }),
            "JSON" => Post("kv/range", _list),
            _ => new HttpRequestMessage(HttpMethod.Get, $"{_consul}/v1/kv/jobs/?recurse"),
        };
    }

    /// <summary>Regression: responses below 64 KiB took no room, so a surge of them piled up in the connections until none was in time.</summary>
    [Fact]
    public async Task A_medium_response_takes_room_but_does_not_wait_behind_large_ones()
    {
        await StartAsync(keys: 0);
        var gate = _node.Node.Gate;
        List<IDisposable> unsent = [];
        var reader = new CallReader(static _ => "client", static _ => CancellationToken.None) { TryDisposeAfterResponse = Keep };
        var requester = new Requester(RequesterKind.Client, "", this, reader);
        var slots = RequestGate.ReadsPerProcessor * Environment.ProcessorCount;
        for (var i = 0; i < slots; i++)
        {
            await gate.EnterResponseAsync(requester, bytes: 10_000_000);
        }

        Assert.Equal(KvError.None, await gate.EnterResponseAsync(requester, bytes: 10_000));

        Assert.Equal(slots + 1, gate.LargeReads);
        unsent.ForEach(static room => room.Dispose());
        Assert.Equal(0, gate.LargeReads);

        bool Keep(object call, IDisposable room)
        {
            unsent.Add(room);
            return true;
        }
    }

    [Fact]
    public async Task A_transaction_whose_response_cannot_be_delivered_changes_nothing()
    {
        await StartAsync();
        var txn = new TxnRequest { Success = { Enumerable.Repeat(_take.Success[0], 110), _take.Success[1] } };
        await FailsAsync(StatusCode.ResourceExhausted, "trying to send message larger than max", _node.Kv.TxnAsync(txn));

        var inProcess = await _node.Node.ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = _take });
        Assert.Equal(KvError.None, inProcess.Error);
        AssertTaken(inProcess.Value!);
    }

    [Fact]
    public async Task Lists_and_transactions_of_Consul_are_streamed()
    {
        await StartAsync();
        var pretty = await ReadAsync(new HttpRequestMessage(HttpMethod.Get, $"{_consul}/v1/kv/jobs/?recurse&pretty"));
        Assert.EndsWith("\n    }\n]\n", pretty, StringComparison.Ordinal);
        AssertValues(JsonNode.Parse(pretty)!.AsArray().Select(static entry => ByteString.FromBase64((string)entry!["Value"]!)));

        const string Take = """[{"KV": {"Verb": "get-tree", "Key": "jobs/"}}, {"KV": {"Verb": "delete-tree", "Key": "jobs/"}}]""";
        var taken = JsonNode.Parse(await ReadAsync(new HttpRequestMessage(HttpMethod.Put, $"{_consul}/v1/txn") { Content = new StringContent(Take) }));
        AssertValues(taken!["Results"]!.AsArray().Select(static result => ByteString.FromBase64((string)result!["KV"]!["Value"]!)));
        Assert.Empty((await _node.Kv.RangeAsync(_list)).Kvs);
    }

    /// <summary>The key of <c>a-b</c> sorts between those of <c>a</c> and its children.</summary>
    [Fact]
    public async Task A_tree_of_v2_is_streamed()
    {
        await StartAsync(keys: 0);
        var root = $"http://{_node.Endpoint}/v2/keys";
        string[] paths = [.. Enumerable.Range(0, Keys).Select(static i => $"/{(i < Keys / 2 ? "a" : "a-b")}/{i:000}")];
        foreach (var (number, path) in paths.Append("/a/_hidden/child").Index())
        {
            using var form = new FormUrlEncodedContent([new("value", ValueOf(number))]);
            using var put = await _http.PutAsync(new Uri($"{root}{path}?noValueOnSuccess=true"), form);
            put.EnsureSuccessStatusCode();
        }

        var tree = JsonNode.Parse(await ReadAsync(new HttpRequestMessage(HttpMethod.Get, $"{root}/?recursive=true")));
        var files = tree!["node"]!["nodes"]!.AsArray().SelectMany(static directory => directory!["nodes"]!.AsArray()).ToList();
        Assert.Equal(paths, files.Select(static file => (string)file!["key"]!));
        AssertValues(files.Select(static file => B((string)file!["value"]!)));
    }

    private static WatchRequest WatchFrom(TxnResponse taken) =>
        new() { CreateRequest = new WatchCreateRequest { Key = _from, RangeEnd = _to, PrevKv = true, StartRevision = taken.Header.Revision } };

    private static string ValueOf(int number) => TestValues.CreateText($"{number}", ValueBytes);

    private static void AssertValues(IEnumerable<ByteString> values) =>
        Assert.Equal(Enumerable.Range(0, Keys).Select(ValueOf), values.Select(static value => value.ToStringUtf8()), StringComparer.Ordinal);

    private static void AssertEvents(WatchResponse response) => AssertValues(response.Events.Select(static change => change.PrevKv.Value));

    private static void AssertTaken(TxnResponse taken)
    {
        AssertValues(taken.Responses[0].ResponseRange.Kvs.Select(static kv => kv.Value));
        Assert.Equal(Keys, taken.Responses[1].ResponseDeleteRange.Deleted);
        Assert.NotEqual(0UL, taken.Header.MemberId);
    }

    private static async Task<string> ReceiveAsync(WebSocket socket)
    {
        using var message = new StreamReader(WebSocketStream.CreateReadableMessageStream(socket));
        return await message.ReadToEndAsync().WaitAsync(ServiceHost.Patience);
    }

    private async Task StartAsync(string server = "built-in", int keys = Keys)
    {
        _node = new Member(server, _consul);
        await _node.InitializeAsync();
        for (var i = 0; i < keys; i++)
        {
            await _node.Kv.PutAsync(new PutRequest { Key = B($"consul/kv/jobs/{i:000}"), Value = B(ValueOf(i)) });
        }

        await ReleasedAsync();
    }

    private HttpRequestMessage Call(string method, IMessage request) => new(HttpMethod.Post, $"http://{_node.Endpoint}/etcdserverpb.{method}")
    {
        Version = HttpVersion.Version20,
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        Content = new ByteArrayContent(ServiceHost.Frame(request.ToByteArray())) { Headers = { ContentType = new("application/grpc") } },
    };

    private HttpRequestMessage Post(string path, IMessage request) =>
        new(HttpMethod.Post, $"http://{_node.Endpoint}/v3/{path}") { Content = new StringContent(JsonFormatter.Default.Format(request)) };

    /// <summary>Sends a request, and reads only the headers of its response.</summary>
    private async Task<HttpResponseMessage> StallAsync(HttpRequestMessage request)
    {
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        await AssertHoldsLittleAsync();
        return response;
    }

    private async Task<string> ReadAsync(HttpRequestMessage request)
    {
        using var response = await StallAsync(request);
        var body = await response.Content.ReadAsStringAsync().WaitAsync(ServiceHost.Patience);
        await ReleasedAsync();
        return body;
    }

    private async Task AssertHoldsLittleAsync()
    {
        await Eventually.HoldsAsync(() => _node.HeldBytes >= Keys * nint.Size);
        Assert.InRange(_node.HeldBytes, 0, Keys * ValueBytes / 10);
    }

    private Task ReleasedAsync() => Eventually.HoldsAsync(() => _node.HeldBytes == 0);

    private sealed class Member(string server, string consul) : NodeHost(
        "kv.limits.response-bytes = 4MiB", $"--grpc-server={server}", "--enable-v2", "--enable-consul", $"--listen-consul-urls={consul}",
        "--listen-consul-dns=");
}
