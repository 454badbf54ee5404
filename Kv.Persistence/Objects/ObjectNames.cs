using System.Buffers;

namespace Kv.Persistence.Objects;

/// <summary>The rules for the names in an <see cref="IObjectStore"/>. Files and objects with other names are foreign, and are left alone.</summary>
internal static class ObjectNames
{
    private static readonly SearchValues<char> Allowed = SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789-.");

    /// <summary>Whether the text is the name of an object, or of a folder without its last slash.</summary>
    public static bool IsValid(ReadOnlySpan<char> name)
    {
        foreach (var range in name.Split('/'))
        {
            if (name[range] is "" or "." or ".." || name[range].ContainsAnyExcept(Allowed))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the name, or throws <see cref="IOException"/>. A name may come from a damaged object, and must not lead out of the store.</summary>
    public static string Checked(string name) => IsValid(name) ? name : throw new IOException("this is not a valid name of an object");

    /// <summary>Like <see cref="Checked"/>, for a folder, which ends with a slash.</summary>
    public static string CheckedFolder(string folder) =>
        folder is [.., '/'] && IsValid(folder.AsSpan(..^1)) ? folder : throw new IOException("this is not a valid name of a folder");
}
