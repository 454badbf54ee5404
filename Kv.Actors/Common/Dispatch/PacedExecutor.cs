using Akka.Dispatch;

namespace Kv.Actors.Dispatch;

/// <summary>Runs the turns of user actors as <see cref="PacedTurns"/>, and all other work without throttling.</summary>
/// <param name="threads">The executor that runs the work.</param>
internal sealed class PacedExecutor(ExecutorService threads) : ExecutorService(threads.Id)
{
    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        if (run is Mailbox { MessageQueue: IPacedQueue { Pacer: { } pacer } queue } mailbox)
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
