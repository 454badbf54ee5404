namespace Kv.Client.Locks;

/// <summary>Tells the keys of a lock from those of the locks whose names continue its name.</summary>
/// <remarks><code>
///  key                   belongs to the lock
///  a/LEASE               a
///  a/b/LEASE             a/b
///  a/read/LEASE.rw       a, as a reader; the same with write
///  a/read/LEASE.lock     a/read
///  a/read/LEASE          both, because etcdctl and releases up to 0.2.0 write no suffix
/// </code></remarks>
internal static class LockKeys
{
    private const string ReaderOrWriter = ".rw";
    private const string OwnName = ".lock";

    /// <summary>Returns the key of a waiter.</summary>
    /// <param name="prefix">The lock's name and a slash.</param>
    /// <param name="folder">The folder of readers or writers; empty for other waiters.</param>
    public static string Create(string prefix, string folder, long lease)
    {
        var key = $"{prefix}{folder}{lease:x}";
        if (folder.Length > 0)
        {
            return key + ReaderOrWriter;
        }

        var looksLikeFolder = prefix.EndsWith("/read/", StringComparison.Ordinal) || prefix.EndsWith("/write/", StringComparison.Ordinal);
        return looksLikeFolder ? key + OwnName : key;
    }

    /// <summary>Whether a key under a lock's prefix is one of its waiters.</summary>
    public static bool BelongsTo(string prefix, KvBytes key) => key.ToString()[prefix.Length..].Split('/') switch
    {
        [var leaf] => !leaf.EndsWith(ReaderOrWriter, StringComparison.Ordinal),
        ["read" or "write", var leaf] => !leaf.EndsWith(OwnName, StringComparison.Ordinal),
        _ => false,
    };
}
