using System.Globalization;
using Kv.Persistence.Platform;

namespace Kv.Gateway.Platform;

/// <summary>Finds the owner of a file or directory, which .NET does not report.</summary>
internal static class FileOwner
{
    /// <summary>Returns the owner's name, or the user id if it has no name; <c>another user</c> if the owner cannot be determined.</summary>
    public static string Find(string path)
    {
        if (!OperatingSystem.IsLinux() || Statx.ReadOwner(path) is not { } owner)
        {
            return "another user";
        }

        var id = owner.ToString(CultureInfo.InvariantCulture);
        return File.Exists("/etc/passwd")
            && File.ReadLines("/etc/passwd").Select(static line => line.Split(':')).FirstOrDefault(fields => fields.Length > 2 && fields[2] == id) is { } user
            ? user[0]
            : $"user {id}";
    }
}
