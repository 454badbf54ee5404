using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Xunit;

namespace Kv.Actors.Tests.ZooKeeperTree;

/// <summary>A state machine at the newest data version, and the requests of a ZooKeeper client.</summary>
internal sealed class TreeMachine
{
    public const int Ephemeral = 1, Sequential = 2;

    public TreeMachine(long quotaBytes = 0)
    {
        Machine = new StateMachine(new NodeId(1), quotaBytes) { IsObserved = true };
        BeginLineage(1);
    }

    public StateMachine Machine { get; }

    public TreeView View => new(Machine.Publish(1, 1));

    public static byte[] Create(
        string path, int mode = 0, int dataBytes = 0, OpCode type = OpCode.Create, long ttl = 0, AclEntry[]? acl = null) => Request(type, body =>
    {
        body.WriteString(path);
        body.WriteBuffer(new byte[dataBytes]);
        AclEntry.WriteList(body, acl ?? [AclEntry.Open]);
        body.WriteInt(mode);
        if (type == OpCode.CreateTtl)
        {
            body.WriteLong(ttl);
        }
    });

    public static byte[] Set(string path, int dataBytes, int version = -1) => Request(OpCode.SetData, body =>
    {
        body.WriteString(path);
        body.WriteBuffer(new byte[dataBytes]);
        body.WriteInt(version);
    });

    public static byte[] Delete(string path) => Request(OpCode.Delete, body =>
    {
        body.WriteString(path);
        body.WriteInt(-1);
    });

    public static byte[] Multi(params byte[][] requests) => Request(OpCode.Multi, body =>
    {
        foreach (var request in requests)
        {
            body.WriteMultiHeader((OpCode)request[7], (ZooError)(-1));
            body.WriteRaw(request.AsSpan(8));
        }

        body.WriteMultiEnd();
    });

    /// <summary>Begins a lineage, as a bootstrap or a restore does.</summary>
    public void BeginLineage(ulong id) => Machine.Apply(new InternalRaftRequest
    {
        LineageSet = new LineageSet
        {
            Lineage = Kv.Actors.Membership.LineageJson.ToJson(Kv.Actors.Membership.Lineage.Empty with { Id = id }),
            Replaces = id - 1,
        },
    });

    public TreeResponse Apply(InternalRaftRequest entry) => Assert.IsType<TreeResponse>(Machine.Apply(entry).Response);

    public SessionRecord Open(long id = 7) => Apply(TreeEntries.Open(id, 0, [1], 4000, 4)).Session!;

    public IReadOnlyList<WriteResult> Write(SessionRecord session, params byte[][] requests) =>
        Apply(TreeEntries.Writes(session, time: 1000, Identities.None, requests)).Writes;

    /// <summary>Lists the keys without their prefix, apart from those that every tree has.</summary>
    public List<string> Keys() =>
    [
        .. View.Root.Kv.LiveAt(TreeKeys.All, long.MaxValue)
            .Select(static record => System.Text.Encoding.UTF8.GetString(record.Key.AsSpan(TreeKeys.Prefix.Length)))
            .Where(static key => key is not ("\0state" or "node") && !key.Contains("zookeeper", StringComparison.Ordinal)),
    ];

    public static byte[] Request(OpCode type, Action<JuteWriter> writeBody)
    {
        var writer = new JuteWriter();
        writer.WriteInt(1);
        writer.WriteInt((int)type);
        writeBody(writer);
        return writer.Written.ToArray();
    }
}
