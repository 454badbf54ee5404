using System.Collections.Concurrent;
using Kv.Persistence.Objects;

namespace Kv.Testing;

/// <summary>One client of a bucket in memory. Clients may share the objects, and each has its own faults.</summary>
/// <param name="objects">The content of the bucket, which a test may read and change.</param>
internal sealed class MemoryObjectStore(ConcurrentDictionary<string, byte[]> objects) : IObjectStore
{
    /// <summary>The location of every such bucket.</summary>
    public const string Url = "s3://memory/backups";

    /// <summary>Runs before each request takes effect, with its verb and the object's name. It may wait, or fail the request.</summary>
    public Func<string, string, CancellationToken, Task> Before { get; set; } = static (_, _, _) => Task.CompletedTask;

    /// <summary>Tells whether the current content of an object is archived.</summary>
    public Predicate<byte[]> IsArchived { get; set; } = static _ => false;

    /// <inheritdoc/>
    public string Location => Url;

    /// <inheritdoc/>
    public async Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancel)
    {
        await Before("put", name, cancel).ConfigureAwait(false);
        objects[name] = content.ToArray();
    }

    /// <inheritdoc/>
    public async Task<byte[]?> GetAsync(string name, CancellationToken cancel)
    {
        await Before("get", name, cancel).ConfigureAwait(false);
        if (!objects.TryGetValue(name, out var content))
        {
            return null;
        }

        return IsArchived(content) ? throw new ArchivedObjectException($"{name} is archived") : [.. content];
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel)
    {
        await Before("list", folder, cancel).ConfigureAwait(false);
        return
        [
            .. objects.ToArray().Where(pair => pair.Key.StartsWith(folder, StringComparison.Ordinal) && string.CompareOrdinal(pair.Key, after) > 0)
                .Select(pair => new ObjectEntry(pair.Key, pair.Value.Length) { IsArchived = IsArchived(pair.Value) })
                .OrderBy(static entry => entry.Name, StringComparer.Ordinal),
        ];
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> ListFoldersAsync(CancellationToken cancel)
    {
        await Before("list", "", cancel).ConfigureAwait(false);
        return [.. objects.Keys.Select(static name => name.Split('/')[0]).Distinct().Order(StringComparer.Ordinal)];
    }

    /// <inheritdoc/>
    public async Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancel)
    {
        foreach (var name in names)
        {
            await Before("delete", name, cancel).ConfigureAwait(false);
            objects.TryRemove(name, out _);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // The objects outlive their clients.
    }
}
