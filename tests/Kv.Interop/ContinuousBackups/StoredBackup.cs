using Kv.Testing.Processes;

namespace Kv.Interop.ContinuousBackups;

/// <summary>A temporary copy of the continuous backup that <c>DataFormats/make-continuous</c> has written.</summary>
internal sealed class StoredBackup : IDisposable
{
    private readonly string _prefix;

    private StoredBackup(string name) => _prefix = Path.Combine(AppContext.BaseDirectory, "DataFormats", name);

    /// <summary>The output of <c>DataFormats/describe</c> for the latest state.</summary>
    public string Latest => File.ReadAllText($"{_prefix}.txt");

    /// <summary>The revision of the last state before the encryption began, and its description.</summary>
    public (string Revision, string Description) Earlier =>
        File.ReadAllText($"{_prefix}-earlier.txt").Split('\n', 2) is [var revision, var description] ? (revision, description) : default;

    /// <summary>The folder with the backup and its key file.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("kv-continuous-").FullName;

    public string Location => Path.Combine(Folder, "backup");

    public string KeyFlag => $"--backup-key-file={Folder}/keys";

    public static async Task<StoredBackup> UnpackAsync(string name = "continuous-1")
    {
        var backup = new StoredBackup(name);
        (await Command.RunAsync("tar", ["-xzf", $"{backup._prefix}.tar.gz", "-C", backup.Folder])).Succeeded();
        return backup;
    }

    /// <summary>Lists the objects whose file names match a pattern, oldest first.</summary>
    public string[] Find(string pattern) => [.. Directory.GetFiles(Location, pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    public void Dispose() => Directory.Delete(Folder, recursive: true);
}
