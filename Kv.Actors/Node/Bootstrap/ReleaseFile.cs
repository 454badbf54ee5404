using System.Globalization;
using System.Text;
using Kv.Actors.Apply;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The file <c>member/kvactors-release</c>, which tells a program that is too old for the data which one to install.</summary>
/// <remarks>
/// It has one line with the data version and the first release that supports it: <c>2 0.4.0</c>. A member writes it when it stops, so before its package
/// is replaced. After a crash it may be missing or outdated; an older program then stops at the log, without naming a release.
/// </remarks>
internal static class ReleaseFile
{
    /// <summary>Refuses data that only later releases can read. Changes nothing.</summary>
    /// <exception cref="InvalidDataException">The data is too new; the message names the oldest release that reads it.</exception>
    public static void Check(IDisk disk, string dataDir)
    {
        var path = DataLayout.PathOf(dataDir, DataLayout.Release);
        if (!disk.FileExists(path))
        {
            return;
        }

        var words = Encoding.UTF8.GetString(SmallFile.Read(disk, path)).Split((char[])[' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        if (words is [var version, var release, ..] && int.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number > DataVersion.Latest)
        {
            throw new InvalidDataException(
                $"the data in {dataDir} need kvactors {release} or later, and this program is older: install that release again. Nothing was changed");
        }
    }

    /// <summary>Writes the current data version, unless the file already has it.</summary>
    public static void Write(IDisk disk, string dataDir, int version)
    {
        var path = DataLayout.PathOf(dataDir, DataLayout.Release);
        var line = Encoding.UTF8.GetBytes($"{version} {DataVersion.FirstReleaseOf(version)}\n");
        if (!disk.FileExists(path) || !SmallFile.Read(disk, path).AsSpan().SequenceEqual(line))
        {
            SmallFile.Write(disk, path, line);
        }
    }
}
