using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Actors.Extensions;
using Kv.Actors.State;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tenants.Records;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Http;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests;

/// <summary>A small member that serves all protocols, with a client for each. A call returns its error, or <see cref="Done"/>.</summary>
internal sealed class AdmissionHost : NodeHost
{
    public const string Done = "done", Closed = "the connection was closed";

    private static readonly HttpClient _client = new() { Timeout = ServiceHost.Patience, DefaultRequestHeaders = { { BrowserHeaders.WebUi, "1" } } };

    private readonly int _consulPort, _zooKeeperPort;
    private int _names;

    private AdmissionHost(string hocon, int consulPort, int zooKeeperPort)
        : base(
            hocon, "--enable-v2", "--enable-consul", $"--listen-consul-urls=http://127.0.0.1:{consulPort}", "--listen-consul-dns=",
            "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{zooKeeperPort}") => (_consulPort, _zooKeeperPort) = (consulPort, zooKeeperPort);

    public StoreRoot State => Node.PublishedState.Current;

    /// <summary>Starts a member that has the node <c>/t</c>, and on which no request times out.</summary>
    public static async Task<AdmissionHost> StartAsync(string hocon = "")
    {
        var patient = "kv.raft.election-timeout = 30s, kv.tenants.max-wait = 5m, kv.zookeeper.max-session-timeout = 10m";
        var host = new AdmissionHost($"{patient}\n{hocon}", FreePorts.Next(), FreePorts.Next()) { Memory = new(192 << 20) };
        await host.InitializeAsync();
        await Eventually.HoldsAsync(() => host.State.Kv.Count(Actors.Model.KeyRange.Prefix("services/")) > 0);     // the last of the member's own writes
        Assert.Equal(Done, await host.CreateNodeAsync("/t", 0));
        return host;
    }

    public static async Task<string> ResultOfAsync(Task call)
    {
        try
        {
            await call.WaitAsync(ServiceHost.Patience);
            return Done;
        }
        catch (Exception failure) when (failure is RpcException or KvException)
        {
            return failure.Message;
        }
    }

    /// <summary>Returns an unused key below <c>t/</c>.</summary>
    public string NewKey() => $"t/{Interlocked.Increment(ref _names)}";

    public async Task<Tenant> AddTenantAsync(long quotaBytes = 0, string[]? users = null)
    {
        var edit = new TenantEdit(TenantEdit.Add, "t", ["t/", "consul/kv/t/", "\0v2/t"], ["/t"], users, quotaBytes);
        var added = await Node.Tenants.Editor.EditAsync(edit, user: "", CancellationToken.None);
        Assert.Null(added.Value!.Problem);
        return State.Tenants.Find("t")!;
    }

    public Task<double> RefusalsAsync(string limit) => MetricAsync($"kvactors_limit_refusals_total{{limit=\"{limit}\"}}");

    /// <summary>Sends a request to Consul's port or the client port, as its path needs. A missing key is no error.</summary>
    public async Task<string> HttpAsync(string method, string path, string? body = null)
    {
        var server = path.StartsWith("/v1/", StringComparison.Ordinal) ? $"127.0.0.1:{_consulPort}" : Endpoint;
        using var request = new HttpRequestMessage(new HttpMethod(method), $"http://{server}{path}");
        request.Content = body is null ? null : new StringContent(body);
        using var response = await _client.SendAsync(request);
        var isDone = response.IsSuccessStatusCode || (method == "GET" && response.StatusCode == HttpStatusCode.NotFound);
        return isDone ? Done : $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    public Task<string> CreateNodeAsync(string path, int bytes) => ZooKeeperAsync(OpCode.Create, body =>
    {
        body.WriteString(path);
        body.WriteBuffer(new byte[bytes]);
        AclEntry.WriteList(body, [AclEntry.Open]);
        body.WriteInt(0);
    });

    public Task<string> ReadNodeAsync(string path) => ZooKeeperAsync(OpCode.GetData, body =>
    {
        body.WriteString(path);
        body.WriteBool(false);
    });

    /// <summary>Makes one request in a new session, which stays open.</summary>
    private async Task<string> ZooKeeperAsync(OpCode type, Action<JuteWriter> writeBody)
    {
        var frames = new JuteWriter();
        var start = frames.BeginFrame();
        frames.WriteInt(0);
        frames.WriteLong(0);
        frames.WriteInt(600_000);
        frames.WriteLong(0);
        frames.WriteBuffer(new byte[16]);
        frames.EndFrame(start);
        start = frames.BeginFrame();
        frames.WriteInt(1);
        frames.WriteInt((int)type);
        writeBody(frames);
        frames.EndFrame(start);

        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _zooKeeperPort);
        await client.GetStream().WriteAsync(frames.Written);
        try
        {
            var error = await ReadErrorAsync(client.GetStream()).WaitAsync(ServiceHost.Patience);
            return error == ZooError.None ? Done : error.ToString();
        }
        catch (IOException)
        {
            return Closed;
        }
    }

    /// <summary>Skips the replies to the connect request and to pings.</summary>
    private static async Task<ZooError> ReadErrorAsync(NetworkStream stream)
    {
        var length = new byte[sizeof(int)];
        while (true)
        {
            await stream.ReadExactlyAsync(length);
            var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
            await stream.ReadExactlyAsync(frame);
            if (BinaryPrimitives.ReadInt32BigEndian(frame) == 1)
            {
                return (ZooError)BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(sizeof(int) + sizeof(long)));
            }
        }
    }
}
