using System.Text;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The marker file <see cref="DataLayout.Unusable"/>: the cluster has better data than this member, whose next start asks to be readmitted.</summary>
internal static class UnusableData
{
    /// <summary>Writes the marker, with the reason for the log.</summary>
    public static void Mark(IDisk disk, string dataDir, string reason) => SmallFile.Write(disk, PathIn(dataDir), Encoding.UTF8.GetBytes(reason));

    /// <summary>Deletes the marker, so that later starts use the data after all.</summary>
    public static void Unmark(IDisk disk, string dataDir) => DataLayout.DeleteDurably(disk, dataDir, DataLayout.Unusable);

    /// <summary>Reads the reason; null if there is no marker.</summary>
    public static string? ReasonIn(IDisk disk, string dataDir) =>
        disk.FileExists(PathIn(dataDir)) ? Encoding.UTF8.GetString(SmallFile.Read(disk, PathIn(dataDir))) : null;

    private static string PathIn(string dataDir) => DataLayout.PathOf(dataDir, DataLayout.Unusable);
}
