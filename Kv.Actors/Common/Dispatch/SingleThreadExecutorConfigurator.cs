using Akka.Configuration;
using Akka.Dispatch;
using Kv.Actors.Dispatch;

namespace Kv.Actors.Node;

/// <summary>Creates the <see cref="SingleThreadExecutor"/> of a dispatcher. HOCON names this class in the key <c>executor</c>.</summary>
internal sealed class SingleThreadExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new PacedExecutor(new SingleThreadExecutor(
        id,
        Config.GetBoolean("low-priority", false),
        Config.GetBoolean("gathers-writes", false),
        Config.GetTimeSpan("max-turn", TimeSpan.Zero, allowInfinite: false)));
}
