using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The marker files that let a readmission continue after a crash.</summary>
internal static class ReadmissionMarkers
{
    /// <summary>Records that the member was a learner. Once the cluster has replaced its id, the member list no longer shows that.</summary>
    public static void MarkLearner(IDisk disk, string dataDir) => WriteOnce(disk, DataLayout.PathOf(dataDir, DataLayout.Learner), "it has no vote\n"u8);

    /// <summary>Whether <see cref="MarkLearner"/> was called, and the data has not been set aside since.</summary>
    public static bool WasLearner(IDisk disk, string dataDir) => disk.FileExists(DataLayout.PathOf(dataDir, DataLayout.Learner));

    /// <summary>
    /// Records that a member without data asks to be admitted. After a crash, it must not mistake its new id for a learner added by an operator.
    /// </summary>
    public static void MarkRejoining(IDisk disk, string dataDir) =>
        WriteOnce(disk, DataLayout.PathOf(dataDir, DataLayout.Rejoining), "it has asked to be admitted\n"u8);

    /// <summary>Whether <see cref="MarkRejoining"/> was called, and the data has not been set aside since.</summary>
    public static bool IsRejoining(IDisk disk, string dataDir) => disk.FileExists(DataLayout.PathOf(dataDir, DataLayout.Rejoining));

    private static void WriteOnce(IDisk disk, string path, ReadOnlySpan<byte> content)
    {
        if (!disk.FileExists(path))
        {
            SmallFile.Write(disk, path, content.ToArray());
        }
    }
}
