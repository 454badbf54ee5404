using System.Buffers.Binary;
using System.Text;

namespace Kv.Simulation.ZooKeeper;

/// <summary>Decodes one frame of a member, without its length. It shares no code with the product.</summary>
internal sealed class ReplyReader(byte[] frame)
{
    public const int NotificationXid = -1;

    private int _offset;

    /// <returns>A timeout of zero if the session has expired.</returns>
    public (TimeSpan Timeout, long Session, byte[] Password) Handshake()
    {
        Int();                                                 // the protocol's version
        return (TimeSpan.FromMilliseconds(Int()), Long(), Take(Int()).ToArray());
    }

    public (int Xid, long Zxid, AnswerCode Code) Header() => (Int(), Long(), (AnswerCode)Int());

    public NodeEvent Notification()
    {
        var change = (NodeChange)Int();
        Int();                                                 // the connection's state
        return new NodeEvent(change, Text());
    }

    /// <summary>Reads the body of a reply without an error.</summary>
    public ClientAnswer Answer(ClientRequest request) => request switch
    {
        ClientRequest.Create or ClientRequest.GetData => new ClientAnswer(AnswerCode.Ok, Text(), Stat()),
        ClientRequest.Exists or ClientRequest.SetData => new ClientAnswer(AnswerCode.Ok, Stat: Stat()),
        ClientRequest.GetChildren => ClientAnswer.OfChildren(Enumerable.Range(0, Int()).Select(_ => Text()).ToList(), Stat()),
        ClientRequest.Multi multi => ClientAnswer.OfMulti([.. multi.Operations.Select(Result)]),
        _ => ClientAnswer.Ok,
    };

    private ClientAnswer Result(ClientRequest operation)
    {
        var opcode = Int();
        Take(1 + sizeof(int));                                 // "done", and the error that the body repeats
        return opcode == -1 ? new ClientAnswer((AnswerCode)Int()) : Answer(operation);
    }

    private NodeStat Stat()
    {
        var (czxid, mzxid, _, _) = (Long(), Long(), Long(), Long());
        var (version, cversion, _, owner, dataLength, numChildren, pzxid) = (Int(), Int(), Int(), Long(), Int(), Int(), Long());
        return new NodeStat(czxid, mzxid, pzxid, version, cversion, numChildren, dataLength, owner);
    }

    private string Text() => Encoding.UTF8.GetString(Take(Math.Max(0, Int())));

    private int Int() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    private long Long() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    private ReadOnlySpan<byte> Take(int count) => count >= 0 && count <= frame.Length - _offset
        ? frame.AsSpan((_offset += count) - count, count)
        : throw new ViolationException($"a frame ends before the {count} bytes at offset {_offset}: {Convert.ToHexString(frame)}");
}
