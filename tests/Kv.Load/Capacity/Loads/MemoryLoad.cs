using Kv.Testing;
using Mvccpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>A load on one server. A wrong or incomplete response throws <see cref="InvalidDataException"/>.</summary>
/// <param name="client">It is disposed with the load.</param>
internal abstract class MemoryLoad(LoadClient client) : IDisposable
{
    protected LoadClient Client => client;

    /// <summary>Stores the data that a burst reads. <see cref="RunAsync"/> does so itself if they are missing.</summary>
    public virtual Task PrepareAsync(int amount) => Task.CompletedTask;

    /// <summary>Raises a load that stays to this amount, or sends one burst of this size. It may be repeated after a failure.</summary>
    public abstract Task RunAsync(int amount);

    /// <summary>Checks that the connections or watchers of earlier steps are still served.</summary>
    public virtual Task CheckHeldAsync() => Task.CompletedTask;

    /// <summary>Checks that a restarted server has the data of the completed steps.</summary>
    public virtual Task CheckStoredAsync(LoadClient reader) => Task.CompletedTask;

    /// <summary>Closes the connections. It may be called twice.</summary>
    public virtual void Dispose() => client.Dispose();

    protected static bool IsIntact(KeyValue entry) => TestValues.Matches(entry.Key.Span, entry.Value.Span);

    /// <summary>Returns a few evenly spread numbers below a count, with the first and the last.</summary>
    protected static IEnumerable<int> Sample(int count) =>
        count == 0 ? [] : Enumerable.Range(0, 9).Select(eighth => (int)((count - 1L) * eighth / 8)).Distinct();

    protected static void Require(bool condition, string otherwise)
    {
        if (!condition)
        {
            throw new InvalidDataException(otherwise);
        }
    }
}
