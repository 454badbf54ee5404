using System.Globalization;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>The names of manifests that came from a leader.</summary>
/// <remarks><code>
///  0000000000001234-0000000000000007.received.manifest   all of its segments are here: index and term of the state
///  0000000000001234-0000000000000007.incoming.manifest   its segments are being received
/// </code></remarks>
internal static class ReceivedManifest
{
    private const string Complete = ".received" + CheckpointFile.ManifestSuffix, Partial = ".incoming" + CheckpointFile.ManifestSuffix;

    /// <summary>Returns the name of the manifest of a state.</summary>
    public static string NameOf(ulong index, ulong term, bool isComplete) =>
        string.Create(CultureInfo.InvariantCulture, $"{index:x16}-{term:x16}{(isComplete ? Complete : Partial)}");

    /// <summary>Whether a manifest's segments are still being received.</summary>
    public static bool IsPartial(string path) => path.EndsWith(Partial, StringComparison.Ordinal);

    /// <summary>Lists the manifests of both kinds in a directory, with their paths and indexes.</summary>
    public static List<(string Path, ulong Index)> List(IDisk disk, string directory)
    {
        var found = new List<(string, ulong)>();
        foreach (var name in disk.DirectoryExists(directory) ? disk.List(directory) : [])
        {
            if (name.Length > 33 && name[33..] is Complete or Partial
                && ulong.TryParse(name.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var index))
            {
                found.Add(($"{directory}/{name}", index));
            }
        }

        return found;
    }
}
