using Akka.Actor;
using Kv.Actors.Messaging;

namespace Kv.Actors.Replication;

/// <summary>
/// Applies batches in time slices (turns), because a request of a few bytes can take milliseconds, and Raft sends its heartbeats from the same thread.
/// </summary>
/// <remarks>
/// Telling <c>Self</c> would not yield: Akka handles up to 30 messages of one mailbox in a row. So the rest of the batch goes through a second actor on this
/// dispatcher.
/// </remarks>
internal sealed partial class StoreActor
{
    private IActorRef? _yielder;
    private TimeSpan _spent;                                   // time spent applying in this turn

    /// <summary>Applies the rest of a batch. Other commands are stashed until the whole batch is applied, which preserves their order.</summary>
    private void BetweenTurns()
    {
        Receive<RemainingBatch>(rest =>
        {
            if (rest.Batch.Entries.Count == 0 || TryApply(rest.Batch))
            {
                Become(Applying);
                Stash.UnstashAll();
            }
        });
        Receive<StoreCommand>(_ => Stash.Stash());
        ReceiveHashes();
        ReceiveMemoryChecks();
    }

    /// <summary>Ends this turn. The rest of the batch, which may be empty, comes back as a message.</summary>
    private void EndTurn(StoreCommand.Apply batch, int applied)
    {
        _spent = TimeSpan.Zero;
        _yielder ??= Context.ActorOf(ActorProps.Of(static () => new Yielder()).WithDispatcher(Context.Props.Dispatcher), "turns");
        _yielder.Tell(new RemainingBatch(batch with { Entries = batch.Entries.Slice(applied, batch.Entries.Count - applied) }));
    }

    private sealed record RemainingBatch(StoreCommand.Apply Batch);

    private sealed class Yielder : HandlerActor
    {
        public Yielder() => Receive<RemainingBatch>(static rest => Context.Parent.Tell(rest));
    }
}
