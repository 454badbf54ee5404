using System.Buffers.Binary;
using Kv.Simulation.ZooKeeper;

namespace Kv.Simulation.Planted;

/// <summary>Deliberate bugs of ZooKeeper's protocol, in the frames between the clients and the members.</summary>
internal static class PlantedZooKeeperFaults
{
    /// <summary>All of them.</summary>
    public static IReadOnlyList<PlantedFault> All { get; } =
    [
        new("a ZooKeeper reply overtakes a notification", "a socket that moves notifications to the end of each send",
            With(static zoo => zoo.ToClient = static frames => frames.OrderBy(frame => XidOf(frame) == ReplyReader.NotificationXid
                && !frames.Exists(static other => XidOf(other) == RequestWriter.SetWatchesXid))), 1) { Rule = ZooRules.Notifications },
        new("ZooKeeper's setWatches ignores missed changes", "requests whose zxid is raised to the maximum",
            With(static zoo => zoo.ToMember = WithoutMissedChanges), 2) { Rule = ZooRules.Reconnects },
        new("ZooKeeper's sync is answered locally", "requests whose sync is replaced by a read of the root",
            With(static zoo => zoo.ToMember = WithoutSync, FaultKinds.Lag), 18) { Rule = ZooRules.Reads },
    ];

    private static SimPlan With(Action<ZooScenario> plant, FaultKinds faults = FaultKinds.Network) => SimPlan.ZooKeeper with
    {
        Faults = faults | FaultKinds.ZooKeeper,
        FaultTime = TimeSpan.FromSeconds(8),
        Plant = world => plant((ZooScenario)world.ZooKeeper!),
    };

    private static int XidOf(byte[] frame) => BinaryPrimitives.ReadInt32BigEndian(frame);

    /// <summary>The client reads only the header of a sync's reply, so it takes the read's reply for it.</summary>
    private static byte[] WithoutSync(byte[] frame)
    {
        var xid = XidOf(frame);
        var isSync = frame.AsSpan().SequenceEqual(RequestWriter.Encode(xid, new ClientRequest.Sync()));
        return isSync ? RequestWriter.Encode(xid, new ClientRequest.Exists("/", SetsWatch: false)) : frame;
    }

    private static byte[] WithoutMissedChanges(byte[] frame)
    {
        if (XidOf(frame) == RequestWriter.SetWatchesXid)
        {
            BinaryPrimitives.WriteInt64BigEndian(frame.AsSpan(8), long.MaxValue);
        }

        return frame;
    }
}
