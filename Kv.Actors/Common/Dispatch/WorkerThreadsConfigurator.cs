using Akka.Configuration;
using Akka.Dispatch;
using Kv.Actors.Dispatch;

namespace Kv.Actors.Node;

/// <summary>Creates the <see cref="WorkerThreads"/> of a dispatcher. HOCON names this class in the key <c>executor</c>.</summary>
internal sealed class WorkerThreadsConfigurator(Config config, IDispatcherPrerequisites prerequisites) : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <summary>Lowers the priority of the threads. The server uses it for its extensions; an application's own actors keep the normal priority.</summary>
    /// <remarks>All dispatchers inherit the default dispatcher's keys, so this key differs from that of <see cref="SingleThreadExecutor"/>.</remarks>
    public static Config LowPriority { get; } = ConfigurationFactory.ParseString("akka.actor.default-dispatcher.worker-threads.low-priority = on");

    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new PacedExecutor(new WorkerThreads(id, Config.GetBoolean("worker-threads.low-priority", false)));
}
