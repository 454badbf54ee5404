namespace Kv.Testing;

/// <summary>A directory of a <see cref="SimDisk"/>: its durable names, and the changes since its last sync.</summary>
internal sealed class SimDirectory
{
    private readonly Dictionary<string, SimFile> _durable = new(StringComparer.Ordinal);

    public Dictionary<string, SimFile> Names { get; private set; } = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, SimFile> Durable => _durable;

    public List<Action<Dictionary<string, SimFile>>> Pending { get; } = [];

    public void Put(string name, SimFile file) => Change(names => names[name] = file);

    public void Remove(string name) => Change(names => names.Remove(name));

    public void Move(string from, string to, SimFile file) => Change(names =>
    {
        names.Remove(from);
        names[to] = file;
    });

    public void Sync()
    {
        foreach (var change in Pending)
        {
            change(_durable);
        }

        Pending.Clear();
    }

    public void Crash(int kept)
    {
        foreach (var change in Pending.Take(kept))
        {
            change(_durable);
        }

        Pending.Clear();
        Names = new Dictionary<string, SimFile>(_durable, StringComparer.Ordinal);
    }

    private void Change(Action<Dictionary<string, SimFile>> change)
    {
        change(Names);
        Pending.Add(change);
    }
}
