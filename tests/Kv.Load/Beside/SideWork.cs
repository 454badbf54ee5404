using Kv.Load.Servers;

namespace Kv.Load.Beside;

/// <summary>Background work that a server does during its writes, and that can be turned on and off.</summary>
internal abstract class SideWork : IDisposable
{
    /// <summary>A factory for each kind of work, by name. Each takes a working folder.</summary>
    public static IReadOnlyDictionary<string, Func<string, SideWork>> All { get; } = new Dictionary<string, Func<string, SideWork>>
    {
        ["backup"] = static folder => new Backups(folder),
        ["no-actor"] = static folder => new BusyActors(folder, 0, TimeSpan.Zero),
        ["busy-actor"] = static folder => new BusyActors(folder, 1, TimeSpan.FromMilliseconds(1)),
        ["busy-actors"] = static folder => new BusyActors(folder, 4 * Environment.ProcessorCount, TimeSpan.FromMilliseconds(1)),
        ["quick-actor"] = static folder => new BusyActors(folder, 1, TimeSpan.Zero),
        ["slow-actor"] = static folder => new BusyActors(folder, 1, TimeSpan.FromMilliseconds(100)),
        ["busy-crowd"] = static folder => new BusyActors(folder, 100, TimeSpan.FromMilliseconds(1)),
        ["visitors"] = static _ => new Visitors(),
        ["silent-checks"] = static _ => new SilentChecks(),
    };

    /// <summary>Flags that the server needs for it.</summary>
    public virtual string[] Flags => [];

    /// <summary>Whether the work is still running. Some kinds end on their own.</summary>
    public virtual bool IsOn => true;

    /// <summary>Number of messages that its actors have handled in all rounds; null if it has none.</summary>
    public virtual long? Messages => null;

    /// <summary>Fills the server, once.</summary>
    public virtual Task PrepareAsync(Target server) => Task.CompletedTask;

    /// <summary>Completes when the work has begun.</summary>
    public abstract Task BeginAsync(Target server);

    /// <summary>Completes when it has ended.</summary>
    public abstract Task EndAsync();

    /// <inheritdoc/>
    public virtual void Dispose()
    {
    }
}
