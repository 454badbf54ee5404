using Kv.Load.Http2;
using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Traffic of the shape that Kubernetes' API servers send to their store, for a given number of nodes.</summary>
/// <remarks>
/// As in an API server, each change is a transaction guarded by the object's last known revision. Each node renews its lease every 10 s and writes
/// its status (10 to 30 KB) every 5 minutes. Per 1,000 nodes and second, 20 pods of 3 KB are created, changed four times and deleted, with three
/// events of 800 bytes each; 10 single objects and one page of 500 pods are read. <see cref="StartAsync"/> finds the existing objects, so several
/// runs can use the same server.
/// </remarks>
internal sealed class KubeTraffic : PacedCalls
{
    /// <summary>Calls a second that 1,000 nodes cause.</summary>
    public static int CallsPerThousandNodes => s_cycle.Length;

    /// <summary>Nodes that have objects; a larger cluster is simulated by its rates.</summary>
    public const int Nodes = 2000;

    private const string Txn = "/etcdserverpb.KV/Txn", Range = "/etcdserverpb.KV/Range";
    private const int PodsOfNode = 10, Outstanding = 2000, PageKeys = 500, ModTarget = 2;
    private static readonly string[] s_prefixes = ["/registry/leases/", "/registry/minions/", "/registry/pods/", "/registry/events/"];
    private static readonly Call[] s_cycle = MakeCycle();

    private readonly Queue<Item>[] _free = [new(), new(), new(), new()];
    private readonly byte[] _put = new byte[40_000];
    private readonly byte[] _operation = new byte[40_000];
    private byte[] _nextPage = System.Text.Encoding.ASCII.GetBytes(s_prefixes[(int)Kind.Pod]);
    private long _lastNumber;

    private KubeTraffic(IReadOnlyList<GrpcConnection> connections, int nodes)
        : base(connections, nodes * (CallsPerThousandNodes / 1000.0), Outstanding)
    {
    }

    private enum Kind
    {
        Lease,
        Node,
        Pod,
        Event,
    }

    private enum Call
    {
        RenewLease,
        WriteNode,
        CreatePod,
        WritePod,
        DeletePod,
        CreateEvent,
        Get,
        Page,
    }

    /// <summary>Prefixes of all objects' keys, one for each kind.</summary>
    public static IReadOnlyList<string> Prefixes => s_prefixes;

    /// <summary>Creates the objects of <see cref="Nodes"/> nodes, about 110 MB.</summary>
    public static async Task FillAsync(Target server)
    {
        using var connections = await Connections.OpenAsync(server, 10);
        foreach (var (kind, count) in new[] { (Kind.Lease, Nodes), (Kind.Node, Nodes), (Kind.Pod, Nodes * PodsOfNode) })
        {
            var loop = new ClosedLoop(
                "/etcdserverpb.KV/Put", (i, scratch) => WritePut(scratch, kind, Keys.Write(stackalloc byte[32], s_prefixes[(int)kind], i), i, 0));
            await loop.RunAsync(connections, 100, TimeSpan.FromMinutes(5), count);
            loop.ThrowIfFailed(server);
        }
    }

    /// <summary>Reads which objects there are and starts the traffic of <paramref name="nodes"/> nodes.</summary>
    public static async Task<KubeTraffic> StartAsync(IReadOnlyList<GrpcConnection> connections, int nodes)
    {
        var traffic = new KubeTraffic(connections, nodes);
        for (var kind = Kind.Lease; kind <= Kind.Event; kind++)
        {
            await traffic.FindAsync(connections[0], kind);
        }

        traffic.Begin();
        return traffic;
    }

    /// <inheritdoc/>
    protected override ReadOnlySpan<byte> Make(long due, Span<byte> scratch, out string path, out object? state)
    {
        var call = s_cycle[(int)(Sent % s_cycle.Length)];
        path = Txn;
        switch (call)
        {
            case Call.CreatePod or Call.CreateEvent:
                var created = call == Call.CreatePod ? Kind.Pod : Kind.Event;
                var item = new Item(created, Keys.Write(stackalloc byte[32], s_prefixes[(int)created], ++_lastNumber).ToArray(), _lastNumber);
                state = new Change(item, Deleted: false);
                return Guarded(scratch, item, WritePut(_put, created, item.Key, item.Number, due), operation: 2);
            case Call.DeletePod when _free[(int)Kind.Pod].TryDequeue(out var pod):
                state = new Change(pod, Deleted: true);
                var delete = new Message(_put);
                delete.Bytes(1, pod.Key);
                return Guarded(scratch, pod, delete.Written, operation: 3);
            case Call.RenewLease or Call.WriteNode or Call.WritePod when _free[(int)KindOf(call)].TryDequeue(out var written):
                state = new Change(written, Deleted: false);
                return Guarded(scratch, written, WritePut(_put, written.Kind, written.Key, written.Number, due), operation: 2);
            case Call.Page:
                (path, state) = (Range, call);
                var page = new Message(scratch);
                page.Bytes(1, _nextPage);
                page.Bytes(2, KvWorkloads.EndOf(s_prefixes[(int)Kind.Pod]));
                page.Number(3, PageKeys);
                return page.Written;
            default:                                            // a read, also used when all objects for a change are busy
                (path, state) = (Range, null);
                return KvWorkloads.MakeGet(scratch, s_prefixes[(int)Kind.Node], Sent % Nodes);
        }
    }

    /// <inheritdoc/>
    protected override void Answered(object? state, ReadOnlySpan<byte> message)
    {
        if (state is Call.Page)
        {
            _nextPage = KeyAfter(message);
        }

        if (state is Change change)
        {
            if (ProtoFields.FindNumber(message, 2) != 1)
            {
                throw new InvalidDataException(
                    $"The guard of {System.Text.Encoding.ASCII.GetString(change.Item.Key)} failed at revision {change.Item.ModRevision}, "
                        + "though nobody else writes.");
            }

            change.Item.ModRevision = ProtoFields.FindNumber(ProtoFields.Find(message, 1), 3);
            if (!change.Deleted && change.Item.Kind != Kind.Event)
            {
                _free[(int)change.Item.Kind].Enqueue(change.Item);
            }
        }
    }

    private static Kind KindOf(Call call) => call switch
    {
        Call.RenewLease => Kind.Lease,
        Call.WriteNode => Kind.Node,
        _ => Kind.Pod,
    };

    /// <summary>Writes a put of an object; its value begins with <paramref name="due"/>, for the watchers.</summary>
    private static ReadOnlySpan<byte> WritePut(Span<byte> into, Kind kind, scoped ReadOnlySpan<byte> key, long number, long due)
    {
        var length = kind switch
        {
            Kind.Lease => 300,
            Kind.Node => 10_000 + (int)(number * 7919 % 20_000),
            Kind.Pod => 3000,
            _ => 800,
        };
        var put = new Message(into);
        put.Put(key, length, due);
        return put.Written;
    }

    /// <summary>A transaction that does <paramref name="request"/> if the object is still at the revision that is known, and reads it otherwise.</summary>
    private ReadOnlySpan<byte> Guarded(Span<byte> scratch, Item item, ReadOnlySpan<byte> request, int operation)
    {
        var guard = new Message(stackalloc byte[64]);
        guard.Number(2, ModTarget);
        guard.Bytes(3, item.Key);
        guard.Number(6, item.ModRevision);
        var success = new Message(_operation);
        success.Bytes(operation, request);
        var read = new Message(stackalloc byte[64]);
        read.Bytes(1, item.Key);
        var failure = new Message(stackalloc byte[80]);
        failure.Bytes(1, read.Written);
        var message = new Message(scratch);
        message.Bytes(1, guard.Written);
        message.Bytes(2, success.Written);
        message.Bytes(3, failure.Written);
        return message.Written;
    }

    private async Task FindAsync(GrpcConnection connection, Kind kind)
    {
        for (var from = System.Text.Encoding.ASCII.GetBytes(s_prefixes[(int)kind]); ;)
        {
            var answer = await UnaryCall.CallAsync(connection, Range, KeysOnly(from, KvWorkloads.EndOf(s_prefixes[(int)kind])));
            Add(kind, answer);
            if (ProtoFields.FindNumber(answer, 3) == 0)
            {
                return;
            }

            from = KeyAfter(answer);
        }
    }

    private static byte[] KeysOnly(byte[] from, byte[] end)
    {
        var list = new Message(stackalloc byte[128]);
        list.Bytes(1, from);
        list.Bytes(2, end);
        list.Number(3, 10_000);
        list.Number(8, 1);
        return list.Written.ToArray();
    }

    private void Add(Kind kind, ReadOnlySpan<byte> answer)
    {
        var fields = new ProtoFields(answer);
        while (fields.Next())
        {
            if (fields.Field == 2)
            {
                var key = ProtoFields.Find(fields.Bytes, 1).ToArray();
                var number = long.Parse(key.AsSpan(^10..), System.Globalization.CultureInfo.InvariantCulture);
                _lastNumber = Math.Max(_lastNumber, number);
                if (kind != Kind.Event)
                {
                    _free[(int)kind].Enqueue(new Item(kind, key, number) { ModRevision = ProtoFields.FindNumber(fields.Bytes, 3) });
                }
            }
        }
    }

    /// <summary>The key that follows the last one of a page, or the first of all when there are no more.</summary>
    private static byte[] KeyAfter(ReadOnlySpan<byte> page)
    {
        ReadOnlySpan<byte> last = default;
        var more = false;
        var fields = new ProtoFields(page);
        while (fields.Next())
        {
            last = fields.Field == 2 ? fields.Bytes : last;
            more |= fields is { Field: 3, Number: 1 };
        }

        return more ? [.. ProtoFields.Find(last, 1), 0] : System.Text.Encoding.ASCII.GetBytes(s_prefixes[(int)Kind.Pod]);
    }

    private static Call[] MakeCycle()
    {
        var calls = new[]
        {
            (Call.RenewLease, 100), (Call.WriteNode, 3), (Call.CreatePod, 20), (Call.WritePod, 80),
            (Call.DeletePod, 20), (Call.CreateEvent, 60), (Call.Get, 10), (Call.Page, 1),
        }.SelectMany(static entry => Enumerable.Repeat(entry.Item1, entry.Item2)).ToArray();
        new Random(1).Shuffle(calls);                           // the same order for every server
        return calls;
    }

    /// <summary>An object in the store. It is in no queue while a change is in flight, so that the revision guards succeed.</summary>
    private sealed record Item(Kind Kind, byte[] Key, long Number)
    {
        public long ModRevision { get; set; }
    }

    private sealed record Change(Item Item, bool Deleted);
}
