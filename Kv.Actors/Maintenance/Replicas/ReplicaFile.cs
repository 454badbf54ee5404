using System.Globalization;
using System.Text;
using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Replicas;

/// <summary>The file <c>member/kvactors-replica</c>, which tells <c>recover</c> and the next start how old a replica's data is.</summary>
/// <remarks><code>
///  1 8211f1d0f64f3269 5012 1799133772000        the version, the member, an index, and a time in Unix milliseconds
/// </code></remarks>
/// <param name="Index">A state with this entry has all writes that were acknowledged before <paramref name="Time"/>.</param>
/// <param name="Time">By the replica's clock.</param>
internal sealed record ReplicaFile(ulong Index, DateTimeOffset Time)
{
    private const string Version = "1";

    /// <summary>Reads the file; null if it is missing or unreadable, or if an earlier member on this volume wrote it.</summary>
    public static ReplicaFile? TryRead(IDisk disk, string dataDir, NodeId member)
    {
        string[] fields;
        try
        {
            fields = Encoding.UTF8.GetString(SmallFile.Read(disk, PathIn(dataDir))).TrimEnd().Split(' ');
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;                                       // the age is then unknown, and no data depends on it
        }

        var latest = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        return fields is [Version, var id, var indexText, var timeText] && id == member.ToString()
            && ulong.TryParse(indexText, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            && long.TryParse(timeText, NumberStyles.None, CultureInfo.InvariantCulture, out var time) && time <= latest
            ? new ReplicaFile(index, DateTimeOffset.FromUnixTimeMilliseconds(time))
            : null;
    }

    /// <summary>Replaces the file durably.</summary>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void Write(IDisk disk, string dataDir, NodeId member)
    {
        var line = string.Create(CultureInfo.InvariantCulture, $"{Version} {member} {Index} {Time.ToUnixTimeMilliseconds()}\n");
        SmallFile.Write(disk, PathIn(dataDir), Encoding.UTF8.GetBytes(line));
    }

    private static string PathIn(string dataDir) => DataLayout.PathOf(dataDir, DataLayout.Replica);
}
