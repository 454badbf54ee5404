using Akka;
using Akka.Actor;

namespace Kv.Client.Akka;

/// <summary>Runs background work for as long as an actor system runs.</summary>
internal static class SystemTask
{
    /// <summary>Starts the work. A graceful shutdown cancels it and waits for it, while the store is still available. Any other end only cancels it.</summary>
    public static void Start(ActorSystem system, string name, Func<CancellationToken, Task> work)
    {
        var stopping = new CancellationTokenSource();
        var running = Task.Run(() => work(stopping.Token));
        _ = system.WhenTerminated.ContinueWith(_ => stopping.Cancel(), TaskScheduler.Default);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, name, async () =>
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return Done.Instance;
        });
    }
}
