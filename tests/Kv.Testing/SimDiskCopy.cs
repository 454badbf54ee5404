namespace Kv.Testing;

/// <summary>A copy of a directory of a <see cref="SimDisk"/> at one moment.</summary>
/// <param name="Directories">Relative paths of all directories, each beginning with '/'; the copied directory itself is "".</param>
/// <param name="Files">All files below it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SimDiskCopy(IReadOnlyList<string> Directories, IReadOnlyList<SimDiskCopy.File> Files)
{
    /// <summary>Returns the copy without some of its files, named by directory and name: <c>/member/wal/0000000000000001.kvwal</c>.</summary>
    public SimDiskCopy Without(Func<string, bool> isGone) => this with { Files = [.. Files.Where(file => !isGone($"{file.Directory}/{file.Name}"))] };

    /// <summary>One file.</summary>
    /// <param name="Directory">Relative to the directory copied: "" or beginning with '/'.</param>
    /// <param name="Content">Its bytes.</param>
    /// <param name="Born">Creation time.</param>
    /// <param name="Dated">Modification time.</param>
    public sealed record File(string Directory, string Name, byte[] Content, long Born, long Dated);
}
