using System.Text;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>Makes <c>--force-new-cluster</c> take effect only once. Otherwise the next start would remove the members that have joined since.</summary>
/// <remarks>
/// <c>member/kvactors-forced</c> records that the flag has taken effect. A start without the flag deletes that file, so that the flag works again.
/// <c>member/kvactors-force</c> replaces the flag for the next start only.
/// </remarks>
public static class ForcedCluster
{
    /// <summary>Name of the file which records that the flag has taken effect.</summary>
    public const string FileName = DataLayout.ForceDone;

    /// <summary>Makes the next start of a stopped member force a new cluster.</summary>
    /// <param name="lineage">Its first revision and the lineages that it replaces. etcd's flag sets neither.</param>
    internal static void Order(IDisk disk, KvSettings settings, Lineage lineage) =>
        SmallFile.Write(disk, OrderIn(settings), Encoding.UTF8.GetBytes($"next start\n{lineage.ToJson()}"));

    /// <summary>Returns the identity of a forced start. It has a new lineage, and a removed member gets a new id, because ids are never reused.</summary>
    /// <param name="identity">The stored identity.</param>
    /// <param name="basis">A random number.</param>
    internal static MemberIdentity Begin(IDisk disk, KvSettings settings, MemberIdentity identity, ulong basis, DateTimeOffset now)
    {
        var ordered = Ordered(disk, settings);
        Order(disk, settings, ordered);                        // after a crash, the next start must be forced too, even without the flag
        var old = identity.Lineage;
        var forced = ordered with { Origin = LineageOrigin.Forced, Basis = basis, Token = old.Token };
        identity = identity with { Lineage = forced.Replacing(old) };
        if (!identity.Removed)
        {
            return identity;
        }

        var self = new ClusterMember(
            MemberIds.Added(settings.AdvertisePeerUrls, now.ToUnixTimeMilliseconds()), settings.Name, [.. settings.AdvertisePeerUrls], [], IsLearner: false);
        return identity with { Member = self.Id, Removed = false, InitialMembers = [], Known = [self] };
    }

    /// <summary>Returns the settings for this start, in which <c>--force-new-cluster</c> is set only if it takes effect.</summary>
    /// <param name="settings">As configured.</param>
    /// <param name="warning">The warning that the flag is ignored; null if it is not.</param>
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

        warning = "--force-new-cluster is ignored, because it took effect at an earlier start and would remove the members that have joined since. "
            + $"Remove it from the flags. To force a new cluster once more, delete {path}";
        return settings with { ForceNewCluster = false };
    }

    /// <summary>Records that a forced start is complete. Its data is the only copy left, so the markers that would reject that data are deleted.</summary>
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
            if (!disk.FileExists(path))
            {
                return Lineage.None;
            }

            var lines = Encoding.UTF8.GetString(SmallFile.Read(disk, path)).Split('\n', 2);
            return lines is [_, var json] ? LineageJson.Parse(json) : Lineage.None;
        }
        catch (JsonException damaged)
        {
            throw new InvalidDataException($"{path} is damaged ({damaged.Message}): run kvactors recover again", damaged);
        }
    }

    private static string OrderIn(KvSettings settings) => DataLayout.PathOf(settings.DataDir, DataLayout.ForceOrdered);

    private static string PathIn(KvSettings settings) => DataLayout.PathOf(settings.DataDir, DataLayout.ForceDone);
}
