namespace Kv.Persistence.Platform;

/// <summary>Gives an immutable file a second name.</summary>
internal static class FileLinks
{
    /// <summary>Creates a link, or else a copy. On Windows, only administrators can make symbolic links.</summary>
    public static void LinkOrCopy(string path, string existing)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.CreateSymbolicLink(path, existing);
        }
        else if (!WindowsFiles.TryLink(path, existing))
        {
            File.Copy(existing, path);
        }
    }
}
