using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Gateway.Ui;

/// <summary>An entry of a folder: a key, a folder of further keys, or both under one name.</summary>
/// <param name="Name">The whole key, or the folder's prefix, which ends with <c>/</c>.</param>
/// <param name="Key">The key of that name; null where there is none.</param>
/// <param name="Keys">Number of keys in the folder; 0 for a plain key.</param>
internal readonly record struct FolderEntry(byte[] Name, KeyVersion? Key, long Keys);

/// <summary>Lists one folder of the flat key space, as a file manager shows it: names up to the next <c>/</c>.</summary>
/// <remarks>
/// The listing skips subfolders: after <c>a/b/</c> it seeks the first key past that prefix. So an entry costs a few lookups, however many keys it contains.
/// <code>
///  a  a/b  a/b/c  a/b/d  ab      prefix ""     a (key)  a/ (3 keys)  ab (key)
///                                prefix "a/"   a/b (key)  a/b/ (2 keys)
/// </code>
/// A key that ends with <c>/</c> appears in the parent folder: on the folder's entry, or as a plain key if it has no children. It is not listed inside its own
/// folder.
/// </remarks>
internal static class FolderListing
{
    private const byte Slash = (byte)'/';

    /// <summary>Enumerates the entries in order of their names.</summary>
    /// <param name="kv">The keys.</param>
    /// <param name="access">Keys that the user may not read are neither listed nor counted.</param>
    /// <param name="prefix">The folder, or any other key prefix; empty for the root.</param>
    /// <param name="after">Name of the entry to continue after; null for the first page.</param>
    public static IEnumerable<FolderEntry> Enumerate(MvccRoot kv, KeyAccess access, byte[] prefix, byte[]? after)
    {
        var whole = KeyRange.Prefix(prefix);
        var from = after is null ? whole.Key : Behind(after);
        if (from is not null && from.AsSpan().SequenceCompareTo(whole.Key) < 0)
        {
            from = whole.Key;
        }

        while (from is not null && First(kv, access, new KeyRange(from, whole.End)) is { } found)
        {
            var slash = found.Key.AsSpan(prefix.Length).IndexOf(Slash);
            var name = slash < 0 ? found.Key : found.Key[..(prefix.Length + slash + 1)];
            from = Behind(name);
            if (found.Key.Length == prefix.Length && prefix is [.., Slash])
            {
                from = [.. found.Key, 0];                      // the folder's own key is listed in its parent
                continue;
            }

            var key = name.Length == found.Key.Length ? found : null;
            yield return new FolderEntry(name, key, slash < 0 ? 0 : access.ReadableIn(KeyRange.Prefix(name)).Sum(kv.Count) - (key is null ? 0 : 1));
        }
    }

    private static KeyVersion? First(MvccRoot kv, KeyAccess access, KeyRange range)
    {
        foreach (var part in access.ReadableIn(range))
        {
            if (kv.Find(part, static _ => true) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    /// <summary>Returns the first key that may follow an entry; null when none can.</summary>
    private static byte[]? Behind(byte[] name) => name is [.., Slash] ? KeyRange.Prefix(name).End : [.. name, 0];
}
