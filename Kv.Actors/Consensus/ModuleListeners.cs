using System.Collections.Immutable;

namespace Kv.Actors.Replication;

/// <summary>The listeners of a member. A new listener gets all events of the entries that are proposed after it was added. Thread-safe.</summary>
internal sealed class ModuleListeners
{
    private ImmutableList<IModuleListener> _all = [];

    /// <summary>The listeners at this moment.</summary>
    public ImmutableList<IModuleListener> Current => Volatile.Read(ref _all);

    public void Add(IModuleListener listener) => ImmutableInterlocked.Update(ref _all, all => all.Add(listener));

    public void Remove(IModuleListener listener) => ImmutableInterlocked.Update(ref _all, all => all.Remove(listener));
}
