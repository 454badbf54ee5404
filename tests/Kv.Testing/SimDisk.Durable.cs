namespace Kv.Testing;

public sealed partial class SimDisk
{
    /// <summary>The files of a directory as a power failure would leave them if it kept nothing unsynced, in ordinal order of their names.</summary>
    /// <returns>The bytes are not copied, and are valid until the next change of the disk.</returns>
    public IReadOnlyList<(string Name, ReadOnlyMemory<byte> Bytes)> DurableFiles(string directory)
    {
        lock (_lock)
        {
            return _directories.TryGetValue(Normal(directory), out var found)
                ? [.. found.Durable.Select(static file => (file.Key, file.Value.Durable)).OrderBy(static file => file.Key, StringComparer.Ordinal)]
                : [];
        }
    }

    /// <summary>Returns a file's synced bytes and those that a reader sees; null if the file does not exist or its name is not synced.</summary>
    /// <remarks>The bytes are not copied, and are valid until the next change of the disk.</remarks>
    internal (ReadOnlyMemory<byte> Durable, ReadOnlyMemory<byte> Current)? FindDurable(string directory, string name)
    {
        lock (_lock)
        {
            return _directories.TryGetValue(Normal(directory), out var found)
                && found.Durable.TryGetValue(name, out var durable) && found.Names.TryGetValue(name, out var current)
                ? (durable.Durable, current.Content)
                : null;
        }
    }
}
