using System.Buffers.Binary;
using System.Text;
using Kv.Interop.ZooKeeper;
using Kv.Testing;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>Opens ZooKeeper sessions, each of which sends its calls in a row and then reads their replies.</summary>
internal sealed class ZooKeeperShape(Crowd crowd, Source<Request> source, int dataBytes) : Shape(crowd, $"ZooKeeper {source}, data of {dataBytes} bytes")
{
    private const string Parent = "/p";
    private const int MaxRequestBytes = 1_000_000, WatchEventXid = -1;

    public static ZooKeeperShape Draw(Random random)
    {
        var count = random.OneOf(1, 1, 1, 100);
        var bytes = Sources.ValueBytes(random, MaxRequestBytes / count);
        var names = Sources.Name(random, room: 4000);
        var mode = random.Next(4);                             // the bits for ephemeral and sequential
        var create = new Source<Request>($"create {names} in mode {mode}", call => Create($"{Parent}/{names.Next(call)}", bytes, mode));
        var set = new Source<Request>("setData", call => new Request(Opcode.SetData, Parent, TestValues.Create(Parent, bytes, call.Write), -1));
        var get = new Source<Request>("getData", static _ => new Request(Opcode.GetData, Parent, true));
        var children = new Source<Request>("getChildren", static _ => new Request(Opcode.GetChildren, Parent, true));
        var watch = new Source<Request>($"exists {names}", call => new Request(Opcode.Exists, $"/missing/{names.Next(call)}", true));
        var recursive = new Source<Request>("addWatch", static _ => new Request(Opcode.AddWatch, Parent, 1));
        var single = random.OneOf(create, create, set, get, get, children, watch, recursive);
        var isWrite = single == create || single == set;
        var source = count > 1 && single != watch && single != recursive ? Multi(single, count, isWrite) : single;
        return new ZooKeeperShape(Crowd.Draw(random, source.Next(Call.Sample()).Frame(xid: 1).Length), source, bytes);
    }

    /// <summary>Reads the next message.</summary>
    public static async Task<Wire> ReceiveAsync(Stream stream, CancellationToken end)
    {
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length, end);
        var message = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await stream.ReadExactlyAsync(message, end);
        return new Wire(message);
    }

    protected override Task RunClientAsync(Load load, PressureMember member, int client) => RepeatAsync(load, async () =>
    {
        await using var stream = await load.Cluster.ConnectAsync(client, member.ZooKeeperPort, isHttp2: false, load.End);
        await stream.WriteAsync(Wire.Frame(0, 0L, 30_000, 0L, new byte[16]), load.End);
        await ReceiveAsync(stream, load.End);
        if (client < load.Cluster.Members.Count)
        {
            await stream.WriteAsync(Create(Parent, dataBytes, mode: 0).Frame(xid: 1), load.End);
            await ReceiveAsync(stream, load.End);
        }

        return await CallAsync(stream, load);
    });

    private static Request Create(string path, int bytes, int mode) => new(Opcode.Create, path, TestValues.Create(path, bytes), Acl.Open, mode);

    private static Source<Request> Multi(Source<Request> single, int count, bool isWrite) => new($"multi {count} × {single}", call =>
    {
        Request[] operations = [.. Enumerable.Range(0, count).Select(_ => single.Next(call))];
        return isWrite ? Request.Multi(operations) : Request.MultiRead(operations);
    });

    private async Task<string> CallAsync(Stream stream, Load load)
    {
        do
        {
            List<Request> requests = [.. Enumerable.Range(0, Crowd.CallsEach).Select(_ => source.Next(load.NextCall()))];
            var sending = SendAsync(stream, requests, load.End);
            var receiving = Crowd.Manner is Manner.Polite or Manner.Idle ? ReceiveAsync(stream, requests, load) : Task.CompletedTask;
            await Task.WhenAll(sending, receiving);
        }
        while (Crowd.Manner is Manner.Polite or Manner.StopsReading);

        await Task.Delay(Crowd.Manner == Manner.Impatient ? Patience : Timeout.InfiniteTimeSpan, load.End);
        return "left";
    }

    private async Task SendAsync(Stream stream, List<Request> requests, CancellationToken end)
    {
        foreach (var request in requests)
        {
            var frame = request.Frame(xid: 2);
            if (Crowd.Manner == Manner.StopsSending)
            {
                await stream.WriteAsync(frame.AsMemory(0, frame.Length / 2), end);
                return;
            }

            await stream.WriteAsync(frame, end);
        }
    }

    private async Task ReceiveAsync(Stream stream, List<Request> requests, Load load)
    {
        for (var answered = 0; answered < requests.Count;)
        {
            var reply = await ReceiveAsync(stream, load.End);
            if (reply.ReadInt() == WatchEventXid)
            {
                continue;
            }

            reply.ReadLong();
            var error = reply.ReadInt();
            Count(error == 0 ? Ok : $"error {error}");
            if (error == 0 && requests[answered].Opcode == Opcode.GetData)
            {
                load.Evidence.Received(Encoding.UTF8.GetBytes(Parent), reply.ReadBytes());
            }

            answered++;
        }
    }
}
