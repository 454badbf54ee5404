using System.Net.WebSockets;
using System.Text;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Sends a member with 256 MiB requests that take many times their size once they are decoded.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class BadInputTests : IDisposable
{
    private const int ConsulBytes = 500_000;

    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    /// <summary>One member gets all of them, because each kind has left memory behind for the next.</summary>
    [InteropFact("memory-limit")]
    public async Task Requests_with_very_many_small_items_do_not_stop_a_member()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        var filters = Repeat("""{"create_request":{"key":"YQ==","filters":[""", "0", "]}}", 2 << 20);
        var paths = Enumerable.Range(0, 85_000).Select(static number => (object)$"/{number:D6}").ToArray();
        var watches = new Request(Opcode.SetWatches, 0L, Array.Empty<object>(), paths, Array.Empty<object>());
        (int Clients, Func<Task> Send)[] floods =
        [
            (8, () => WatchAsync(member, filters)),
            (32, () => PutAsync(member, "txn", Repeat("[", "{}", "]", ConsulBytes))),
            (16, () => PutAsync(member, "agent/service/register", Repeat("""{"Name":"a","Checks":[""", "{}", "]}", ConsulBytes))),
            (16, () => PutAsync(member, "agent/service/register", Repeat("""{"Name":"a","Tags":[""", "\"a\"", "]}", ConsulBytes))),
            (64, Sender(member, Request.Multi([.. Enumerable.Repeat(new Request(Opcode.Check, "/", -1), 55_000)]))),
            (64, Sender(member, Request.Multi([.. Enumerable.Repeat(new Request(Opcode.Delete, "/a", -1), 50_000)]))),
            (16, Sender(member, watches)),
        ];

        foreach (var (clients, send) in floods)
        {
            await Task.WhenAll(Enumerable.Range(0, clients).Select(_ => send()));
            SmallMember.AssertSurvived(member.Server);
        }

        using var client = new StoreClient(member.Server);
        await client.Keys.PutAsync(StoreClient.PutOf(StoreClient.Key(0), 100));
        Assert.Equal(1, await client.CountIntactAsync(pageKeys: 1));
    }

    private static byte[] Repeat(string head, string item, string tail, int bytes) =>
        Encoding.ASCII.GetBytes(head + string.Join(',', Enumerable.Repeat(item, bytes / (item.Length + 1))) + tail);

    /// <summary>The member may answer, or close the connection.</summary>
    private static Func<Task> Sender(SmallMember member, Request request)
    {
        var frame = request.Frame(request.ReservedXid ?? 1);
        return async () =>
        {
            using var connection = await WireConnection.OpenAsync(member.ZooKeeperPort);
            await connection.SendAsync(Wire.Frame(0, 0L, 40_000, 0L, new byte[16]));
            await connection.ReceiveAsync();
            await connection.SendAsync(frame);
            await connection.ReceiveAsync();
        };
    }

    private static async Task WatchAsync(SmallMember member, byte[] request)
    {
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{member.Server.Endpoint}/v3/watch"), CancellationToken.None);
        var failure = await Record.ExceptionAsync(async () =>
        {
            await socket.SendAsync(request, WebSocketMessageType.Text, endOfMessage: true, CancellationToken.None);
            await socket.ReceiveAsync(new byte[1024], CancellationToken.None);
        });
        Assert.True(failure is null or WebSocketException, $"{failure}");
    }

    private async Task PutAsync(SmallMember member, string path, byte[] body)
    {
        using var content = new ByteArrayContent(body);
        var failure = await Record.ExceptionAsync(async () =>
        {
            using var response = await _http.PutAsync(new Uri($"http://127.0.0.1:{member.ConsulPort}/v1/{path}"), content);
        });
        Assert.True(failure is null or HttpRequestException, $"{failure}");
    }
}
