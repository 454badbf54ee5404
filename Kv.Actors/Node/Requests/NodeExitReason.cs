using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Node;

/// <summary>The reason why a node cannot continue.</summary>
/// <param name="Reason">A sentence for the log.</param>
/// <param name="IsRemoved">The member was removed from its cluster: it may not start again.</param>
public sealed record NodeExitReason(string Reason, bool IsRemoved = false)
{
    /// <summary>Whether the next start repairs the member. The process has to end with an error, so that its service manager starts it again.</summary>
    public bool IsRepairedByRestart { get; init; }

    /// <summary>The member was removed from the cluster; etcd's text.</summary>
    public static NodeExitReason Removed { get; } = new(StartMessages.PermanentlyRemoved, IsRemoved: true);

    /// <summary>A majority of the members has a different history.</summary>
    /// <param name="reason">Which members differ, and at which index.</param>
    internal static NodeExitReason OtherHistory(string reason, NodeId member, KvSettings settings) => new(
        $"the data of {settings.Name} has a different history than that of most members, so it cannot join them. "
        + "It may have acknowledged writes that they lack. "
        + $"Save it first: {RecoveryAdvice.Save(settings.DataDir, settings.WalDir)}. To continue with the others' data, replace this member: "
        + $"{StartMessages.Replace(settings, member.ToString())}. "
        + "If the others do not know that id, remove the one that etcdctl member list shows for this member's peer URL, if any. "
        + $"To continue with this member's data, stop all members and run kvactors recover on each, with the saved file in --restore-from. Details: {reason}");

    /// <summary>The other members are connected to another process of this member.</summary>
    public static NodeExitReason RunsElsewhere(NodeId member, string at) => new(
        $"member {member} already runs at {at}: this is a second process with its identity, on the same data directory or on a copy. "
        + "The other members stay connected to the first process. To move the member here, "
        + "stop the other process first. To test a copy, start it on other ports with --force-new-cluster, which makes it a cluster of one");

    /// <summary>A running member learns that it has served before and lost its data. The outcome is the same as when start-up detects this.</summary>
    internal static NodeExitReason LostData(NodeId member, KvSettings settings) => settings.ManagesMembers
        ? Repaired($"{InitialCluster.AlreadyBootstrapped(member)}, and {settings.DataDir} does not hold the data of {settings.Name}")
        : new(StartMessages.HasServed(member, settings));

    /// <summary>The member exits as a normal step of its repair.</summary>
    internal static NodeExitReason Repaired(string reason) => new($"{reason}. Its next start asks the cluster to repair it") { IsRepairedByRestart = true };

    /// <summary>The member's data differs from that of the others, which will readmit it without that data.</summary>
    public static NodeExitReason Differs(NodeId member) => new(
        $"the data of member {member} differs from that of most members: it stops now, and its next start sets the data aside and fetches the others'")
    {
        IsRepairedByRestart = true,
    };

    /// <summary>A replica's data differs from that of the voters.</summary>
    internal static NodeExitReason ReplicaDiffers(NodeId member, KvSettings settings) => settings.ManagesMembers
        ? Differs(member)
        : new($"the data of this replica differs from that of the voters, so it stops. Replace it: {StartMessages.Replace(settings, member.ToString())}");

    /// <summary>The stored data cannot be read, or is incomplete.</summary>
    public static NodeExitReason Unrecoverable(string reason) => new($"the member's data cannot be recovered: {reason}");

    /// <summary>A later release has written data that this program cannot read.</summary>
    public static NodeExitReason NewerData(string reason) => new($"{reason}: start the release that this member ran before, or a later one");

    /// <summary>A value can no longer be read from the newest checkpoint or the log.</summary>
    public static NodeExitReason ValueLost(string reason) => new(
        $"a value cannot be read from the disk any more; the next start verifies its file and, if it is damaged, "
            + $"uses the previous checkpoint and the log if they have the value: {reason}");

    /// <summary>A value has changed in memory, or can no longer be read from its file.</summary>
    internal static NodeExitReason ValueUnusable(Exception failure) => failure is ChangedValueException ? new(failure.Message) : ValueLost(failure.Message);

    /// <summary>The log could not be written: a full disk, an error of the device, a file system that has become read-only.</summary>
    public static NodeExitReason LogFailed(string reason) => new(reason);

    /// <summary>A part of the node has failed.</summary>
    public static NodeExitReason PartFailed(string part, string reason) => new($"a part of the node failed ({part}): {reason}");

    /// <summary>A part of the node has thrown an exception. For a lack of memory, the reason names the limit and the remedy.</summary>
    internal static NodeExitReason PartFailed(string part, Exception failure)
    {
        if (failure.GetBaseException() is not OutOfMemoryException)
        {
            return PartFailed(part, failure.Message);
        }

        return PartFailed(part, $"{failure.Message} {MoreMemory()}");
    }

    /// <summary>An allocation has failed in code that was not prepared for it.</summary>
    internal static NodeExitReason OutOfMemory() => new(
        $"the member has run out of memory (OutOfMemoryException), and stops so that it cannot serve or store wrong data. {MoreMemory()}");

    /// <summary>A part of the node has stopped unexpectedly.</summary>
    public static NodeExitReason PartEnded(string part) => new($"The node stopped because a part of it ended: {part}.");

    private static string MoreMemory() =>
        $"The heap limit is {MemoryBudget.OfProcess.HeapBytes >> 20} MiB: give this member more memory, at least as much as the other members";
}
