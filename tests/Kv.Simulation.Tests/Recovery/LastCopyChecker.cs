using System.Globalization;
using System.Text;
using Kv.Testing;

namespace Kv.Simulation.Recovery;

/// <summary>Checks that only the loss of a volume destroys the last copy of an acknowledged write.</summary>
/// <remarks>
/// A copy is the write's key among the bytes of any file on any disk: a log, a checkpoint, a backup, or such a file that was set aside. Temporary files
/// and spare log segments do not count. The check does not test whether the product can still read the file.
/// </remarks>
internal sealed class LastCopyChecker
{
    /// <summary>The start of this checker's messages.</summary>
    public const string Rule = "the last copy of an acknowledged write was destroyed";

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(5);
    private static readonly byte[] _prefix = Encoding.UTF8.GetBytes(ChainedWrite.KeyPrefix);

    private readonly Deployment _deployment;
    private readonly HashSet<int> _lostWithVolume = [];

    public LastCopyChecker(Deployment deployment)
    {
        _deployment = deployment;
        deployment.Every(_interval, Check);
    }

    /// <summary>Returns the numbers of the writes in the files below a directory.</summary>
    public static HashSet<int> WritesIn(SimDisk disk, string directory)
    {
        var found = new HashSet<int>();
        foreach (var path in disk.Files().Where(path => path.StartsWith(directory, StringComparison.Ordinal) && !IsTemporary(path)))
        {
            ReadOnlySpan<byte> rest = disk.ReadAll(path);
            while (rest.IndexOf(_prefix) is >= 0 and var at)
            {
                rest = rest[(at + _prefix.Length)..];
                if (rest.Length >= ChainedWrite.Digits && int.TryParse(rest[..ChainedWrite.Digits], NumberStyles.None, CultureInfo.InvariantCulture, out var n))
                {
                    found.Add(n);
                }
            }
        }

        return found;
    }

    /// <summary>Checks all disks.</summary>
    /// <exception cref="ViolationException">No file has a write that was acknowledged.</exception>
    public void Check()
    {
        if (Missing() is [var first, ..] missing)
        {
            throw new ViolationException($"{Rule}: no file has {first}, or {missing.Count - 1} more");
        }
    }

    /// <summary>Deletes a machine's data directory. Writes that only it had are lost, which is no violation.</summary>
    public void LoseVolume(MemberService service)
    {
        service.SwitchOff();
        _deployment.Wait(TimeSpan.FromMilliseconds(1));        // its last answers reach the clients
        Check();
        service.Machine.Disk.Remove(service.DataDir);
        service.DataReplaced();
        _lostWithVolume.UnionWith(Missing().Select(static write => write.Number));
    }

    private static bool IsTemporary(string path) => Path.GetExtension(path) is ".tmp" or ".part" or ".spare";

    private List<ChainedWrite> Missing()
    {
        var missing = _deployment.Writes.Acknowledged.Where(write => !_lostWithVolume.Contains(write.Number)).ToList();
        foreach (var disk in _deployment.Services.Select(static service => service.Machine.Disk).Append(_deployment.SharedDisk))
        {
            if (missing.Count > 0 && WritesIn(disk, "/") is var found)
            {
                missing.RemoveAll(write => found.Contains(write.Number));
            }
        }

        return missing;
    }
}
