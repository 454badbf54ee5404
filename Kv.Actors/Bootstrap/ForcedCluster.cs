using System.Text;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>Has <c>--force-new-cluster</c> act once: left in the flags, it would throw out at the next start whoever has joined since.</summary>
/// <remarks>
/// The file <c>member/kvactors-forced</c> says that it is done. A start without the flag removes it, and the flag counts again. The file <c>member/kvactors-force</c> stands for the flag at
/// the next start alone.
/// </remarks>
public static class ForcedCluster
{
    /// <summary>Name of the file.</summary>
    public const string FileName = DataLayout.ForceDone;

    /// <summary>Has the next start of a stopped member force a new cluster.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="settings">Name the directory.</param>
    /// <param name="lineage">Its first revision and the lineages that it replaces. etcd's flag sets neither.</param>
    internal static void Order(IDisk disk, KvSettings settings, Lineage lineage) =>
        SmallFile.Write(disk, OrderIn(settings), Encoding.UTF8.GetBytes($"next start\n{lineage.ToJson()}"));

    /// <summary>Returns the identity of a forced start: with a new lineage, and for a removed member with a new id, as its old one can never return.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="settings">The settings.</param>
    /// <param name="identity">The identity until now.</param>
    /// <param name="basis">A random number.</param>
    /// <param name="now">The time.</param>
    internal static MemberIdentity Begin(IDisk disk, KvSettings settings, MemberIdentity identity, ulong basis, DateTimeOffset now)
    {
        var ordered = Ordered(disk, settings);
        Order(disk, settings, ordered);                        // a start that a crash interrupts has to be forced again, with the flag or without
        var old = identity.Lineage;
        identity = identity with { Lineage = (ordered with { Origin = LineageOrigin.Forced, Basis = basis, Token = old.Token }).Replacing(old) };
        if (!identity.Removed)
        {
            return identity;
        }

        var self = new ClusterMember(MemberIds.Added(settings.AdvertisePeerUrls, now.ToUnixTimeMilliseconds()), settings.Name, [.. settings.AdvertisePeerUrls], [], IsLearner: false);
        return identity with { Member = self.Id, Removed = false, Founders = [], Known = [self] };
    }

    /// <summary>Returns the settings that hold for this start: without the force if it is done.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="settings">As configured.</param>
    /// <param name="warning">What to tell the operator; null for nothing.</param>
    internal static KvSettings Resolve(IDisk disk, KvSettings settings, out string? warning)
    {
        var path = PathIn(settings);
        warning = null;
        if (disk.FileExists(OrderIn(settings)))
        {
            return settings with { ForceNewCluster = true };
        }

        if (!disk.FileExists(path))
        {
            return settings;
        }

        if (!settings.ForceNewCluster)
        {
            disk.Delete(path);
            return settings;
        }

        warning = $"--force-new-cluster is ignored, for it was done at an earlier start, and would remove the members that have joined since: take it out of the flags. To force a new cluster once more, delete {path}";
        return settings with { ForceNewCluster = false };
    }

    /// <summary>Records that a forced member serves as a cluster of one. Its data are all that is left, so they count even if they differed from the others' before.</summary>
    internal static void Done(IDisk disk, KvSettings settings)
    {
        UnusableData.Unmark(disk, settings.DataDir);
        SplitMarker.Clear(disk, settings.DataDir);
        SmallFile.Write(disk, PathIn(settings), "done\n"u8.ToArray());
        DataLayout.DeleteDurably(disk, settings.DataDir, DataLayout.ForceOrdered);
    }

    private static Lineage Ordered(IDisk disk, KvSettings settings)
    {
        var path = OrderIn(settings);
        try
        {
            return disk.FileExists(path) && Encoding.UTF8.GetString(SmallFile.Read(disk, path)).Split('\n', 2) is [_, var json] ? LineageJson.Parse(json) : Lineage.None;
        }
        catch (JsonException damaged)
        {
            throw new InvalidDataException($"{path} is damaged ({damaged.Message}): run kvactors recover again", damaged);
        }
    }

    private static string OrderIn(KvSettings settings) => DataLayout.PathOf(settings.DataDir, DataLayout.ForceOrdered);

    private static string PathIn(KvSettings settings) => DataLayout.PathOf(settings.DataDir, DataLayout.ForceDone);
}
