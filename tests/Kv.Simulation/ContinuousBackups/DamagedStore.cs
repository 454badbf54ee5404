using Kv.Persistence.Objects;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>A client of the bucket that sees the damage of its objects.</summary>
internal sealed class DamagedStore(IObjectStore intact, ObjectDamage damage) : IObjectStore
{
    public string Location => intact.Location;

    public Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancel) => intact.PutAsync(name, content, cancel);

    public async Task<byte[]?> GetAsync(string name, CancellationToken cancel) => damage.Read(name, await intact.GetAsync(name, cancel));

    public async Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel) =>
        damage.List(await intact.ListAsync(folder, after, cancel));

    public Task<IReadOnlyList<string>> ListFoldersAsync(CancellationToken cancel) => intact.ListFoldersAsync(cancel);

    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancel) => intact.DeleteAsync(names, cancel);

    public void Dispose() => intact.Dispose();
}
