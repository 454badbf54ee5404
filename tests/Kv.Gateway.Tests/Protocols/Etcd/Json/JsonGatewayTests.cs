using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Grpc;
using Kv.Gateway.Tests.Services;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Json;

/// <summary>Tests JSON API cases that the recorded calls omit: WebSockets, and clients that send too much, too little, or do not read.</summary>
/// <remarks>The counters of sent bytes belong to the process, so no other class may send events meanwhile.</remarks>
[Collection(Alone.Name)]
public sealed class JsonGatewayTests(NodeHost node) : IClassFixture<NodeHost>
{
    private static readonly string _watch = """{"create_request":{"key":"d3M="}}""";

    /// <summary>A node without the gateway.</summary>
    public sealed class WithoutJson() : NodeHost("", "--enable-grpc-gateway=false");

    [Fact]
    public async Task A_watch_over_a_websocket_takes_requests_while_it_runs_and_ends_when_the_client_leaves()
    {
        using var socket = await ConnectAsync("/v3/watch");
        await SendAsync(socket, _watch);
        Assert.True((bool)(await ReceiveAsync(socket))!["result"]!["created"]!);
        await node.Kv.PutAsync(new PutRequest { Key = B("ws"), Value = B("1") });
        Assert.Equal("MQ==", (string)(await ReceiveAsync(socket))!["result"]!["events"]![0]!["kv"]!["value"]!);
        await SendAsync(socket, """{"cancel_request":{"watch_id":0}}""");
        Assert.True((bool)(await ReceiveAsync(socket))!["result"]!["canceled"]!);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, CancellationToken.None).WaitAsync(ServiceHost.Patience);
        Assert.Equal(WebSocketState.Closed, socket.State);
    }

    [Theory]
    [InlineData("/v3/kv/range", """{"key":"bm9uZQ=="}""", "header")]
    [InlineData("/v3/kv/range", "{}", "message")]
    [InlineData("/v3/nothing", "{}", "message")]
    [InlineData("/v3/watch", "null", "error")]
    public async Task A_call_over_a_websocket_is_answered_by_one_message_and_closed(string path, string request, string holds)
    {
        using var socket = await ConnectAsync(path);
        await SendAsync(socket, request);
        Assert.NotNull((await ReceiveAsync(socket))![holds]);
        Assert.Null(await ReceiveAsync(socket));
        Assert.Equal(WebSocketCloseStatus.NormalClosure, socket.CloseStatus);
    }

    [Fact]
    public async Task Half_a_websocket_frame_holds_up_nobody_and_ends_with_its_connection()
    {
        using (var half = await OpenAsync())
        {
            await WriteAsync(
                half, $"GET /v3/watch HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: "
                    + $"{Convert.ToBase64String(new byte[16])}\r\n\r\n");
            Assert.StartsWith("HTTP/1.1 101", await ReadAsync(half, 12), StringComparison.Ordinal);
            await half.SendAsync(new byte[] { 0x81, 0xfe, 0xff });     // a masked text frame whose payload is never sent
            Assert.Equal(200, (await PostAsync("/v3/kv/range", """{"key":"d3M="}""")).Http);
        }

        Assert.Equal(200, (await PostAsync("/v3/kv/range", """{"key":"d3M="}""")).Http);
    }

    [Theory]
    [InlineData("{\"key\":\"", "a")]                           // one value without an end
    [InlineData("{\"x\":", "[")]                               // lists in each other
    public async Task An_endless_body_is_refused_once_it_exceeds_the_message_limit(string begins, string goesOn)
    {
        using var endless = await OpenAsync();
        await WriteAsync(endless, $"POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 999999999999\r\n\r\n{begins}");
        var answer = ReadAsync(endless, 12);
        var piece = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(goesOn, 64 * 1024)));
        for (var sent = 0; !answer.IsCompleted && sent < 64 * 1024 * 1024; sent += piece.Length)
        {
            await Task.WhenAny(endless.SendAsync(piece), answer);
        }

        Assert.Equal("HTTP/1.1 429", await answer);
    }

    /// <summary>The response is produced only as the client reads it, so only that client's watch waits.</summary>
    [Fact]
    public async Task A_client_that_stops_reading_holds_up_its_own_watch_only()
    {
        const int Values = 60, Bytes = 1024 * 1024;
        using var lazy = await OpenAsync();
        lazy.ReceiveBufferSize = 16 * 1024;
        await WriteAsync(lazy, $"POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: {_watch.Length}\r\n\r\n{_watch}");
        Assert.Equal("HTTP/1.1 200", await ReadAsync(lazy, 12));
        using var other = new WatchCall(node);
        await other.CreateAsync(new WatchCreateRequest { Key = B("ws") });
        var before = MessageCounts.Of("/etcdserverpb.Watch/Watch").SentBytes;
        var value = ByteString.CopyFrom(new byte[Bytes]);
        for (var i = 0; i < Values; i++)
        {
            await node.Kv.PutAsync(new PutRequest { Key = B("ws"), Value = value });
            Assert.Single((await other.NextAsync()).Events);
        }

        var toLazy = MessageCounts.Of("/etcdserverpb.Watch/Watch").SentBytes - before - (long)Values * Bytes;
        Assert.True(toLazy < Values * Bytes / 2, $"{toLazy} bytes were made for a client that does not read");
    }

    /// <summary>A pipelined request is not served while the watch runs. The member must still find the end of the connection behind it.</summary>
    [Theory]
    [InlineData(100)]
    [InlineData(20_000)]
    public async Task A_watch_ends_when_its_client_sends_more_bytes_and_leaves(int bytes)
    {
        using var leaving = await OpenAsync();
        await WriteAsync(leaving, $"POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: {_watch.Length}\r\n\r\n{_watch}");
        Assert.Equal("HTTP/1.1 200", await ReadAsync(leaving, 12));
        await using var rest = new NetworkStream(leaving);

        await leaving.SendAsync(new byte[bytes]);
        leaving.Shutdown(SocketShutdown.Send);

        var end = await Record.ExceptionAsync(() => rest.CopyToAsync(Stream.Null).WaitAsync(ServiceHost.Patience));
        Assert.True(end is null or IOException, $"the connection stayed open: {end}");
    }

    /// <summary>Clients such as OpenStack's parse each chunk as a document.</summary>
    [Fact]
    public async Task Each_message_is_one_chunk_however_long_it_is()
    {
        using var watching = await OpenAsync();
        await WriteAsync(watching, $"POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: {_watch.Length}\r\n\r\n{_watch}");
        using var answer = new StreamReader(new NetworkStream(watching), Encoding.Latin1);
        while (await answer.ReadLineAsync().WaitAsync(ServiceHost.Patience) is { Length: > 0 })
        {
        }

        Assert.True((bool)(await NextAsync())["result"]!["created"]!);
        foreach (var bytes in (int[])[1, 2_000, 10_000, 1_000_000])
        {
            for (var twice = 0; twice < 2; twice++)
            {
                await node.Kv.PutAsync(new PutRequest { Key = B("ws"), Value = ByteString.CopyFrom(new byte[bytes]) });
            }

            for (var twice = 0; twice < 2; twice++)
            {
                Assert.Equal(bytes, Convert.FromBase64String((string)(await NextAsync())["result"]!["events"]![0]!["kv"]!["value"]!).Length);
            }
        }

        async Task<JsonNode> NextAsync()
        {
            var chunk = new char[Convert.ToInt32(await answer.ReadLineAsync().WaitAsync(ServiceHost.Patience), 16)];
            await answer.ReadBlockAsync(chunk).AsTask().WaitAsync(ServiceHost.Patience);
            Assert.Equal("", await answer.ReadLineAsync());
            return JsonNode.Parse(new string(chunk))!;
        }
    }

    [Theory]
    [InlineData("grpc-metadata-x-bin", "!!", "invalid binary header Grpc-Metadata-X-Bin: illegal base64 data at input byte 0")]
    [InlineData("Grpc-Timeout", "5s", "invalid grpc-timeout: 5s")]
    public async Task A_malformed_header_refuses_the_call(string name, string value, string text)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.TryAddWithoutValidation(name, value);
        using var response = await http.PostAsync(new Uri($"http://{node.Endpoint}/v3/kv/range"), new StringContent("""{"key":"d3M="}"""));
        Assert.Equal((400, text), ((int)response.StatusCode, (string)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["message"]!));
    }

    [Fact]
    public async Task Json_calls_are_counted_as_the_grpc_calls_that_they_are()
    {
        const string Line =
            """grpc_server_handled_total{grpc_code="NotFound",grpc_method="MemberPromote",grpc_service="etcdserverpb.Cluster",grpc_type="unary"} 1""";
        Assert.Equal(404, (await PostAsync("/v3/cluster/member/promote", """{"ID":1}""")).Http);
        Assert.Contains(Line, (await node.GetAsync("/metrics")).Body, StringComparison.Ordinal);
    }

    private async Task<(int Http, JsonNode? Body)> PostAsync(string path, string json)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsync(new Uri($"http://{node.Endpoint}{path}"), new StringContent(json));
        return ((int)response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync()));
    }

    private async Task<ClientWebSocket> ConnectAsync(string path)
    {
        var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{node.Endpoint}{path}"), CancellationToken.None).WaitAsync(ServiceHost.Patience);
        return socket;
    }

    private static Task SendAsync(ClientWebSocket socket, string json) =>
        socket.SendAsync(Encoding.UTF8.GetBytes(json), WebSocketMessageType.Text, endOfMessage: true, CancellationToken.None);

    /// <summary>The next message; null when the server closes.</summary>
    private static async Task<JsonNode?> ReceiveAsync(ClientWebSocket socket)
    {
        var text = new byte[64 * 1024];
        var length = 0;
        while (true)
        {
            var received = await socket.ReceiveAsync(text.AsMemory(length), CancellationToken.None).AsTask().WaitAsync(ServiceHost.Patience);
            length += received.Count;
            if (received.MessageType == WebSocketMessageType.Close)
            {
                return null;
            }

            if (received.EndOfMessage)
            {
                return JsonNode.Parse(text.AsSpan(0, length));
            }
        }
    }

    private async Task<Socket> OpenAsync()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(System.Net.IPEndPoint.Parse(node.Endpoint));
        return socket;
    }

    private static Task<int> WriteAsync(Socket socket, string text) => socket.SendAsync(Encoding.ASCII.GetBytes(text));

    private static async Task<string> ReadAsync(Socket socket, int bytes)
    {
        var read = new byte[bytes];
        for (var at = 0; at < bytes;)
        {
            var more = await socket.ReceiveAsync(read.AsMemory(at)).AsTask().WaitAsync(ServiceHost.Patience);
            Assert.True(more > 0, $"the server closed after \"{Encoding.ASCII.GetString(read, 0, at)}\"");
            at += more;
        }

        return Encoding.ASCII.GetString(read);
    }
}

/// <summary><c>--enable-grpc-gateway=false</c>.</summary>
public sealed class WithoutJsonGatewayTests(JsonGatewayTests.WithoutJson node) : IClassFixture<JsonGatewayTests.WithoutJson>
{
    [Fact]
    public async Task Nothing_is_served_under_v3()
    {
        using var http = new HttpClient();
        using var response = await http.PostAsync(new Uri($"http://{node.Endpoint}/v3/kv/range"), new StringContent("{}"));
        Assert.Equal((404, "404 page not found\n"), ((int)response.StatusCode, await response.Content.ReadAsStringAsync()));
    }
}
