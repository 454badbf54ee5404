using Kv.Load.Servers;

namespace Kv.Load.Beside;

/// <summary>Work that a server does beside its writes, and that can be turned on and off.</summary>
internal abstract class SideWork : IDisposable
{
    /// <summary>Creates each kind, by its name, from a folder of its own.</summary>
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

    /// <summary>Whether it still goes on, where it ends by itself.</summary>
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
