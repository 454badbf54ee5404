using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The file <c>member/kvactors-member</c>, which holds the identity of the member that owns a data directory.</summary>
internal static class IdentityFile
{
    /// <summary>Path of the file in a data directory.</summary>
    public static string PathIn(string dataDir) => DataLayout.PathOf(dataDir, DataLayout.Identity);

    /// <summary>Reads the identity; null when there is no file, which makes this a first start.</summary>
    /// <exception cref="DamagedFileException">The file is damaged.</exception>
    public static MemberIdentity? Read(IDisk disk, string dataDir)
    {
        var path = PathIn(dataDir);
        if (!disk.FileExists(path))
        {
            return null;
        }

        try
        {
            return MemberIdentity.FromJson(SmallFile.Read(disk, path));
        }
        catch (JsonException bad)
        {
            throw new DamagedFileException(path, 0, bad.Message);
        }
    }

    /// <summary>Reads the identity; null if the file is missing or damaged.</summary>
    public static MemberIdentity? TryRead(IDisk disk, string dataDir)
    {
        try
        {
            return Read(disk, dataDir);
        }
        catch (DamagedFileException)
        {
            return null;
        }
    }

    /// <summary>Writes the identity; it is durable when this returns.</summary>
    public static void Write(IDisk disk, string dataDir, MemberIdentity identity) => SmallFile.Write(disk, PathIn(dataDir), identity.ToJson());
}
