using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>Finds the values that are registered under the key ranges that contain a changed key. Thread-safe.</summary>
/// <remarks>For APIs with blocking queries. A waiter registers first and then reads, so that no change is missed in between.</remarks>
/// <typeparam name="T">The type of the registered values.</typeparam>
public sealed class KeyRangeIndex<T>
{
    private readonly Lock _gate = new();
    private readonly IntervalTree<T> _tree = new();

    /// <summary>Number of registrations.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _tree.Count;
            }
        }
    }

    /// <summary>Registers a value under a range, which must not be empty. O(log n) in distinct ranges.</summary>
    /// <returns>The registration, for <see cref="Remove"/>.</returns>
    public object Add(KeyRange range, T value)
    {
        lock (_gate)
        {
            return _tree.Add(range, value);
        }
    }

    /// <summary>Ends a registration, once.</summary>
    /// <param name="registration">What <see cref="Add"/> returned.</param>
    public void Remove(object registration)
    {
        lock (_gate)
        {
            _tree.Remove((IntervalTree<T>.Entry)registration);
        }
    }

    /// <summary>Appends every value whose range contains a key to <paramref name="found"/>.</summary>
    public void Find(byte[] key, List<T> found)
    {
        ArgumentNullException.ThrowIfNull(key);
        lock (_gate)
        {
            _tree.Stab(key, found);
        }
    }
}
