using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Tests.Services;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Gateway.Tests.Ui.UiClient;

namespace Kv.Gateway.Tests.Ui;

/// <summary>Tests the web UI's endpoints for ZooKeeper's tree.</summary>
public sealed class UiNodesTests : IAsyncLifetime
{
    private const int Ephemeral = 1;

    private readonly int _port = FreePorts.Next();
    private readonly TcpClient _client = new(AddressFamily.InterNetwork);
    private readonly AuthHost _node;

    public UiNodesTests() => _node = new AuthHost("kv.auth.bcrypt-cost = 4", "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{_port}");

    public async ValueTask InitializeAsync() => await _node.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task The_tree_is_shown_to_users_who_may_read_all_its_keys()
    {
        using var anonymous = new UiClient(_node.Endpoint);
        Assert.False((bool)(await anonymous.GetAsync("api/overview"))["nodeTree"]!);
        Assert.Equal(HttpStatusCode.NotFound, (await anonymous.AskAsync("api/sessions")).Status);

        var (session, large) = (await ConnectAsync(), new string('d', TreeNode.MaxInlineBytes + 1));
        await CreateAsync("/app", large, 0, AclEntry.Open);
        await CreateAsync("/app/a", "", 0, AclEntry.Open);
        await CreateAsync("/app/a/deeper", "", 0, AclEntry.Open);
        await CreateAsync("/app/b", null, Ephemeral, new AclEntry(Permissions.Read | Permissions.Admin, "digest", "bob:c2VjcmV0"));
        await CreateAsync("/app/c", "", 0, AclEntry.Open);
        using var reader = new UiClient(_node.Endpoint, await _node.AddUserAsync("reader", "zookeeper/"));
        Assert.True((bool)(await reader.GetAsync("api/overview"))["nodeTree"]!);

        var app = await reader.GetAsync("api/node?path=/app");
        Assert.Equal(("persistent", large, 3), ((string)app["kind"]!, Text(app["data"]), (int)app["numChildren"]!));
        Assert.Null((await reader.GetAsync($"api/node?path=/app&known={(string)app["mzxid"]!}"))["data"]);
        var owned = await reader.GetAsync("api/node?path=/app/b");
        Assert.Equal(("ephemeral", $"{session:x}"), ((string)owned["kind"]!, (string)owned["owner"]!));
        Assert.Null(owned["dataLength"]);
        Assert.Equal("""[{"scheme":"digest","id":"bob:x","permissions":["read","admin"]}]""", owned["acl"]!.ToJsonString());
        Assert.Equal(HttpStatusCode.NotFound, (await reader.AskAsync("api/node?path=/app/")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await reader.AskAsync("api/node?path=app")).Status);

        Assert.Equal("app zookeeper of 2", await ChildrenAsync("path=/"));
        Assert.Equal("b of 3", await ChildrenAsync("path=/app&offset=1&limit=1"));
        Assert.Equal("c of 1", await ChildrenAsync("path=/app&text=C"));
        Assert.Equal(" of 0", await ChildrenAsync("path=/missing"));
        var listed = Assert.Single((await reader.GetListAsync("api/sessions?text=app/b"))["items"]!.AsArray())!;
        Assert.Equal(($"{session:x}", 40_000, 1), ((string)listed["id"]!, (int)listed["timeoutMs"]!, (int)listed["ephemeralCount"]!));
        Assert.Equal("/app/b", Text(listed["ephemerals"]![0]!["key"]));

        using var partial = new UiClient(_node.Endpoint, await _node.AddUserAsync("partial", "zookeeper/node"));
        foreach (var endpoint in new[] { "node", "children", "sessions" })
        {
            Assert.Equal(HttpStatusCode.Forbidden, (await partial.AskAsync($"api/{endpoint}?path=/app")).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await anonymous.AskAsync($"api/{endpoint}?path=/app")).Status);
        }

        async Task<string> ChildrenAsync(string query)
        {
            var page = await reader.GetListAsync($"api/children?{query}");
            return $"{string.Join(' ', page["items"]!.AsArray().Select(static child => Text(child!["key"])))} of {(int)page["total"]!}";
        }
    }

    /// <summary>Opens a session, and returns its id.</summary>
    private async Task<long> ConnectAsync()
    {
        await _client.ConnectAsync(IPAddress.Loopback, _port);
        var reply = await SendAsync(static request =>
        {
            request.WriteInt(0);
            request.WriteLong(0);
            request.WriteInt(40_000);
            request.WriteLong(0);
            request.WriteBuffer(new byte[16]);
        });
        return BinaryPrimitives.ReadInt64BigEndian(reply.AsSpan(8));
    }

    private async Task CreateAsync(string path, string? data, int flags, AclEntry acl)
    {
        var reply = await SendAsync(request =>
        {
            request.WriteInt(1);
            request.WriteInt((int)OpCode.Create);
            request.WriteString(path);
            request.WriteInt(data?.Length ?? TreeNode.NullData);
            request.WriteRaw(Encoding.ASCII.GetBytes(data ?? ""));
            AclEntry.WriteList(request, [acl]);
            request.WriteInt(flags);
        });
        Assert.Equal(ZooError.None, (ZooError)BinaryPrimitives.ReadInt32BigEndian(reply.AsSpan(12)));
    }

    private async Task<byte[]> SendAsync(Action<JuteWriter> write)
    {
        using var patience = new CancellationTokenSource(ServiceHost.Patience);
        var (stream, request, length) = (_client.GetStream(), new JuteWriter(), new byte[sizeof(int)]);
        var start = request.BeginFrame();
        write(request);
        request.EndFrame(start);
        await stream.WriteAsync(request.Written, patience.Token);
        await stream.ReadExactlyAsync(length, patience.Token);
        var reply = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await stream.ReadExactlyAsync(reply, patience.Token);
        return reply;
    }
}
