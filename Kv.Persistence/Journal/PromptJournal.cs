using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Kv.Persistence.Plugins;

/// <summary>Base class of journals that reply to writes directly, as soon as they are stored.</summary>
/// <remarks>
/// Akka's base class sends all replies through one actor, which orders them. That adds a hop to another thread for each write, and one actor's slow write
/// delays the replies to all others. Kv.Client.Akka compiles this file too, as an internal class; here it is public, because <c>WalJournal</c> is.
/// </remarks>
abstract partial class PromptJournal : AsyncWriteJournal
{
    /// <summary>Stores the events of an actor.</summary>
    /// <returns>For each atomic write, the reason for its rejection or null; null instead of a list if all were stored.</returns>
    protected abstract Task<IImmutableList<Exception>?> StoreAsync(WriteMessages write);

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        switch (message)
        {
            case WriteMessages write:
                Write(write);
                return true;
            case Written written:
                Answer(written.Write, written.Stored);
                return true;
            default:
                return base.AroundReceive(receive, message);
        }
    }

    private void Write(WriteMessages write)
    {
        Task<IImmutableList<Exception>?> stored;
        try
        {
            stored = StoreAsync(write);
        }
#pragma warning disable CA1031 // whatever an event adapter or the store throws, the persistent actor is told
        catch (Exception e)
#pragma warning restore CA1031
        {
            stored = Task.FromException<IImmutableList<Exception>?>(e);
        }

        if (stored.IsCompleted)
        {
            Answer(write, stored);
            return;
        }

        var self = Self;
        stored.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => self.Tell(new Written(write, stored), ActorRefs.NoSender));
    }

    /// <summary>
    /// Replies to a persistent actor for each of its events, all in one turn, because its next write may arrive as soon as it has the first reply.
    /// </summary>
    private void Answer(WriteMessages write, Task<IImmutableList<Exception>?> stored)
    {
        var (actor, instance) = (write.PersistentActor, write.ActorInstanceId);
        var failure = stored.IsCompletedSuccessfully ? null : stored.Exception?.GetBaseException() ?? new OperationCanceledException();
        var rejected = failure is null ? stored.Result : null;
        actor.Tell(
            failure is null
                ? WriteMessagesSuccessful.Instance
                : new WriteMessagesFailed(failure, write.Messages.Count(static message => message is AtomicWrite)), Self);
        var at = 0;
        foreach (var message in write.Messages)
        {
            if (message is not AtomicWrite events)
            {
                actor.Tell(new LoopMessageSuccess(message.Payload, instance), message.Sender);
                continue;
            }

            var refusal = rejected?[at++];
            foreach (var representation in (IImmutableList<IPersistentRepresentation>)events.Payload)
            {
                object answer = (failure, refusal) switch
                {
                    ({ } cause, _) => new WriteMessageFailure(representation, cause, instance),
                    (_, { } cause) => new WriteMessageRejected(representation, cause, instance),
                    _ => new WriteMessageSuccess(representation, instance),
                };
                actor.Tell(answer, representation.Sender);
            }
        }
    }

    /// <summary>Sent to itself when a write on another thread has completed.</summary>
    private sealed record Written(WriteMessages Write, Task<IImmutableList<Exception>?> Stored);
}
