using Kv.Actors.Model;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>An object with a <see cref="BackupCheck"/>. No restore needs it.</summary>
/// <param name="Sequence">One above that of the newest such object that the member knew. It orders them whatever the clocks say.</param>
/// <param name="Time">When it was written, in milliseconds since 1970.</param>
/// <param name="Member">The member that wrote it.</param>
internal sealed record CheckObject(ulong Sequence, long Time, NodeId Member)
{
    /// <summary>The name within the timeline. A level of folders keeps the listing of a directory's newest objects cheap.</summary>
    public string Name => Invariant($"{BackupNames.Checks}{Sequence >> 12:x13}/{Sequence:x16}-{Time:x}-{Member.Value:x}.kvcheck");

    /// <summary>Parses a name within a timeline; null for other names.</summary>
    public static CheckObject? TryParse(string name)
    {
        if (BackupNames.Numbers(Path.GetFileNameWithoutExtension(name)) is not [var sequence, var time, var member])
        {
            return null;
        }

        var parsed = new CheckObject(sequence, (long)time, new NodeId(member));
        return parsed.Name == name ? parsed : null;
    }
}
