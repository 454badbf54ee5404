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
            Copy(existing, path);
        }
    }

    /// <summary>Copies a file, and waits for it if a scanner holds it.</summary>
    public static void Copy(string from, string to) => HeldFiles.OfSystem.Retry(() => File.Copy(from, to));
}
