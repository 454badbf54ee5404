using System.Text;
using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The marker file <c>member/kvactors-split</c>: the member's lineage has lost to another one. It contains the reason to refuse a start.</summary>
/// <remarks>Without it, a restarted member would serve again until it next meets the other lineage.</remarks>
internal static class SplitMarker
{
    /// <summary>Explains to the operator why the member stops, and how to continue with either side's data.</summary>
    public static string Reason(Lineage own, LineageSide other, KvSettings settings)
    {
        var data = settings.DataDir;
        var wal = settings.WalDir;
        var join = AdviseOnJoining(other, settings);
        var sides = own.Id == other.Lineage.Id
            ? $"{settings.Name} runs on an old volume from when it was the only voter, and the cluster of member {other.Self.Label} has grown since"
            : $"{settings.Name} has data of lineage {own.Description}, and member {other.Self.Label} has data of lineage {other.Lineage.Description}";
        return $"the cluster is split: {sides}. "
            + $"{settings.Name} has stopped serving and keeps its files, which may have writes that the other side lacks. Save them first: "
            + $"{RecoveryAdvice.Save(data, wal)}. "
            + $"To continue with the other side's data: {join}. "
            + $"To continue with this member's data instead: save the other side's (etcdctl snapshot save), "
            + "stop every member of the other side and move its member directory away, "
            + $"then delete {PathIn(data)} and start {settings.Name} again, and add the others as new members. "
            + "If the side that you keep has no majority of its voters, run kvactors recover on one of its members before you add any";
    }

    /// <summary>Explains why data that was put back cannot simply start: clients and backups have seen a later lineage.</summary>
    public static string PutBackReason(Lineage displaced, KvSettings settings) =>
        $"the data of {settings.Name} was put back in place of lineage {displaced.Description}, which has served since. "
        + "To continue with it, stop all members, run kvactors recover on one of them, and add the others again without data";

    /// <summary>Refuses later starts on the data in use, or on the set with this suffix once it is put back.</summary>
    public static void Write(IDisk disk, string dataDir, string reason, string suffix = "") =>
        SmallFile.Write(disk, PathIn(dataDir) + suffix, Encoding.UTF8.GetBytes($"{reason}\n"));

    /// <summary>Reads the reason; null if there is no marker.</summary>
    public static string? Read(IDisk disk, string dataDir) =>
        disk.FileExists(PathIn(dataDir)) ? Encoding.UTF8.GetString(SmallFile.Read(disk, PathIn(dataDir))).TrimEnd() : null;

    /// <summary>Deletes the marker, because an operator has chosen this member's data.</summary>
    public static void Clear(IDisk disk, string dataDir) => DataLayout.DeleteDurably(disk, dataDir, DataLayout.Split);

    /// <summary>Emptied members whose flags do not name the other side would bootstrap a third cluster with each other.</summary>
    private static string AdviseOnJoining(LineageSide other, KvSettings settings)
    {
        var setAside = RecoveryAdvice.SetAside(settings.DataDir, settings.WalDir, "replaced");
        if (!settings.InitialMembers.Any(member => other.Self.IsAt(member.PeerUrls)))
        {
            return $"{setAside}; then, with the endpoints of the other side: {StartMessages.Join(settings)}";
        }

        return settings.ManagesMembers ? $"{setAside}, and start {settings.Name} again" : StartMessages.Replace(settings);
    }

    private static string PathIn(string dataDir) => DataLayout.PathOf(dataDir, DataLayout.Split);
}
