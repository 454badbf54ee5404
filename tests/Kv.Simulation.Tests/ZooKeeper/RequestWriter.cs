using System.Buffers.Binary;
using System.Text;

namespace Kv.Simulation.ZooKeeper;

/// <summary>Encodes a client's frames, without their length. It shares no code with the product.</summary>
internal sealed class RequestWriter
{
    public const int PingXid = -2, SetWatchesXid = -8;

    private const int AllRights = 31;

    private readonly List<byte> _bytes = [];

    public static byte[] Handshake(long lastZxid, TimeSpan timeout, long session, byte[] password) =>
        [.. new RequestWriter().Int(0).Long(lastZxid).Int((int)timeout.TotalMilliseconds).Long(session).Bytes(password).Bool(false)._bytes];

    public static byte[] Ping() => [.. new RequestWriter().Int(PingXid).Int(11)._bytes];

    public static byte[] Encode(int xid, ClientRequest request) => [.. new RequestWriter().Int(xid).Int(OpcodeOf(request)).Body(request)._bytes];

    private static int OpcodeOf(ClientRequest request) => request switch
    {
        ClientRequest.Delete => 2,
        ClientRequest.Exists => 3,
        ClientRequest.GetData => 4,
        ClientRequest.SetData => 5,
        ClientRequest.Sync => 9,
        ClientRequest.GetChildren => 12,
        ClientRequest.Check => 13,
        ClientRequest.Multi => 14,
        ClientRequest.Create => 15,
        ClientRequest.SetWatches set => NeedsFiveLists(set) ? 105 : 101,
        ClientRequest.AddWatch => 106,
        _ => -11,
    };

    private static bool NeedsFiveLists(ClientRequest.SetWatches set) => set.Watches.Any(static watch => !watch.IsOneTime);

    private RequestWriter Body(ClientRequest request) => request switch
    {
        ClientRequest.Create create => Text(create.Path).Text(create.Data).Int(1).Int(AllRights).Text("world").Text("anyone")
            .Int((create.IsEphemeral ? 1 : 0) + (create.IsSequential ? 2 : 0)),
        ClientRequest.Delete delete => Text(delete.Path).Int(delete.Version),
        ClientRequest.SetData set => Text(set.Path).Text(set.Data).Int(set.Version),
        ClientRequest.Check check => Text(check.Path).Int(check.Version),
        ClientRequest.Exists exists => Text(exists.Path).Bool(exists.SetsWatch),
        ClientRequest.GetData get => Text(get.Path).Bool(get.SetsWatch),
        ClientRequest.GetChildren list => Text(list.Path).Bool(list.SetsWatch),
        ClientRequest.AddWatch add => Text(add.Path).Int(add.IsRecursive ? 1 : 0),
        ClientRequest.Sync => Text("/"),
        ClientRequest.Multi multi => multi.Operations
            .Aggregate(this, static (writer, operation) => writer.Int(OpcodeOf(operation)).Bool(false).Int(-1).Body(operation)).Int(-1).Bool(true).Int(-1),
        ClientRequest.SetWatches set => Enum.GetValues<ClientWatchKind>().Take(NeedsFiveLists(set) ? 5 : 3)
            .Aggregate(Long(set.Zxid), (writer, kind) => writer.Paths([.. set.Watches.Where(watch => watch.Kind == kind)])),
        _ => this,
    };

    private RequestWriter Paths(List<ClientWatch> watches) => watches.Aggregate(Int(watches.Count), static (writer, watch) => writer.Text(watch.Path));

    private RequestWriter Text(string text) => Bytes(Encoding.UTF8.GetBytes(text));

    private RequestWriter Bytes(byte[] bytes) => Int(bytes.Length).Raw(bytes);

    private RequestWriter Bool(bool value) => Raw([value ? (byte)1 : (byte)0]);

    private RequestWriter Long(long value) => Int((int)(value >> 32)).Int((int)value);

    private RequestWriter Int(int value)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);
        return Raw(bytes);
    }

    private RequestWriter Raw(ReadOnlySpan<byte> bytes)
    {
        _bytes.AddRange(bytes);
        return this;
    }
}
