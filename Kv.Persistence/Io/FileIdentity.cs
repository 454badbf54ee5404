namespace Kv.Persistence.Io;

/// <summary>The identity of a file, which distinguishes it from a copy with the same name, dates and content.</summary>
/// <param name="Born">The file's birth time, in nanoseconds since 1970; 0 if the file system does not record it. Renaming, or changing the owner or content,
/// does not affect it.</param>
/// <param name="Inode">
/// The inode number, if there is no birth time and inode numbers survive a remount; otherwise 0. A copy has another number, unless it reuses that of a removed
/// file.
/// </param>
public readonly record struct FileIdentity(long Born, ulong Inode)
{
    /// <summary>Whether this is certainly a different file than <paramref name="recorded"/>. A field that either of them lacks is ignored.</summary>
    public bool IsOtherThan(FileIdentity recorded) =>
        Born != 0 && recorded.Born != 0 ? Born != recorded.Born : Inode != 0 && recorded.Inode != 0 && Inode != recorded.Inode;
}
