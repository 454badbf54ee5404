using System.Text;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Watches;

/// <summary>An encoded notification, which all its receivers share.</summary>
/// <param name="Zxid">The zxid of the change; -1 for a change that setWatches has found.</param>
/// <param name="Frame">The frame, with its length field.</param>
internal sealed record Notification(long Zxid, ReadOnlyMemory<byte> Frame)
{
    private const int Xid = -1, StateConnected = 3;

    public static Notification Of(EventType type, string path, long zxid)
    {
        var writer = new JuteWriter(JuteWriter.ReplyHeaderBytes + (3 * sizeof(int)) + Encoding.UTF8.GetByteCount(path));
        var start = writer.BeginReply(Xid, zxid);
        writer.WriteInt((int)type);
        writer.WriteInt(StateConnected);
        writer.WriteString(path);
        writer.EndFrame(start);
        return new Notification(zxid, writer.Written);
    }
}
