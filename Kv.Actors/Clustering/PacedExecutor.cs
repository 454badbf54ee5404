using Akka.Dispatch;

namespace Kv.Actors.Clustering;

/// <summary>Runs the turns of user actors as <see cref="PacedTurns"/>, and all other work as it comes.</summary>
/// <param name="threads">Do the work.</param>
/// <param name="setup">Has the pacer, once a store runs in this process.</param>
internal sealed class PacedExecutor(ExecutorService threads, JudgeActorSetup setup) : ExecutorService(threads.Id)
{
    /// <summary>Paces the actors on a dispatcher's threads if its actor system is in the Akka cluster.</summary>
    public static ExecutorService Around(ExecutorService threads, IDispatcherPrerequisites prerequisites) =>
        prerequisites.Settings.Setup.Get<JudgeActorSetup>() is { HasValue: true } setup ? new PacedExecutor(threads, setup.Value) : threads;

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        if (run is Mailbox { MessageQueue: FencedQueue queue } mailbox && setup.Pacer is { } pacer)
        {
            (queue.Turns ??= new PacedTurns(mailbox, queue.Owner.Path, threads, pacer)).Ask();
        }
        else
        {
            threads.Execute(run);
        }
    }

    /// <inheritdoc/>
    public override void Shutdown() => threads.Shutdown();
}
