using System.Buffers.Text;
using System.Globalization;
using Microsoft.Win32.SafeHandles;

namespace Kv.Gateway.Platform;

/// <summary>Reads the memory and the limits of this process's control group, in version 1 or 2.</summary>
/// <remarks>The parameter <c>root</c> is the root of the file system.</remarks>
internal sealed class ControlGroup(SafeFileHandle statistics) : IDisposable
{
    /// <summary>Version 1 shows nearly 2^63 for no limit.</summary>
    private const long Unlimited = 1L << 60;

    private static readonly string[] _limits = ["memory.high", "memory.max", "memory.limit_in_bytes"];

    private readonly byte[] _text = new byte[8192];

    /// <summary>The limit from which the member has derived its own, or 0 for none; null in an application's process.</summary>
    public static long? LimitAtStart { get; set; }

    /// <summary>Returns the lowest <c>memory.high</c> of the group and its parents; null if none is set. Above it, Linux throttles. .NET ignores it.</summary>
    public static long? ReadMemoryHigh(string root = "") => FindFolders(root).Min(static folder => ReadLimit(folder, "memory.high"));

    /// <summary>Returns the lowest limit of any kind; null if none is set.</summary>
    public static long? ReadLimit(string root = "") => FindFolders(root).Min(LimitOf);

    /// <summary>Opens the group if the lowest limit is its own. The limit of a parent is shared with other services.</summary>
    public static ControlGroup? OpenIfLimited(string root = "")
    {
        var own = FindFolders(root).FirstOrDefault();
        var isLimited = own is not null && LimitOf(own) <= ReadLimit(root) && ReadLines($"{own}/memory.stat").Length > 0;
        return isLimited ? new ControlGroup(File.OpenHandle($"{own}/memory.stat")) : null;
    }

    /// <summary>Returns the memory of its processes and their files in memory, which Linux cannot reclaim. It does not allocate.</summary>
    public long ReadUsedBytes()
    {
        try
        {
            _text[0] = (byte)'\n';
            var text = _text.AsSpan(0, 1 + RandomAccess.Read(statistics, _text.AsSpan(1), fileOffset: 0));
            return FieldOf(text, "\nanon "u8) + FieldOf(text, "\nrss "u8) + FieldOf(text, "\nshmem "u8);
        }
        catch (IOException)
        {
            return 0;                                          // the process was moved, and the group removed
        }
    }

    /// <inheritdoc/>
    public void Dispose() => statistics.Dispose();

    private static long FieldOf(ReadOnlySpan<byte> text, ReadOnlySpan<byte> name) =>
        text.IndexOf(name) is >= 0 and var at && Utf8Parser.TryParse(text[(at + name.Length)..], out long bytes, out _) ? bytes : 0;

    private static long? LimitOf(string folder) => _limits.Min(name => ReadLimit(folder, name));

    private static long? ReadLimit(string folder, string name) =>
        ReadLines($"{folder}/{name}") is [var text] && long.TryParse(text, CultureInfo.InvariantCulture, out var bytes) && bytes < Unlimited ? bytes : null;

    /// <summary>Lists the folders of the group and its parents. A container may see only its own, at the top.</summary>
    private static IEnumerable<string> FindFolders(string root)
    {
        var groups = Array.ConvertAll(ReadLines($"{root}/proc/self/cgroup"), static line => line.Split(':', 3));
        var own = Array.Find(groups, static group => group is [_, "memory", _]) ?? Array.Find(groups, static group => group is ["0", "", _]);
        for (var path = own?[2]; path is not null; path = Path.GetDirectoryName(path))
        {
            var folder = $"{root}/sys/fs/cgroup/{own![1]}{path}";
            if (Directory.Exists(folder))
            {
                yield return folder;
            }
        }
    }

    private static string[] ReadLines(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllLines(path) : [];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];                                         // a sandbox may hide the group
        }
    }
}
