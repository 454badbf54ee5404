using Akka.Actor;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Extensions;

/// <summary>Sends an actor the changes of a range one at a time, each after the actor has processed the previous one.</summary>
/// <remarks>
/// An actor replies to <see cref="Identify"/> automatically once it has processed all earlier messages, including asynchronous handlers. That reply serves as
/// demand. Nothing is queued for a slow actor; only its position is kept.
/// </remarks>
internal sealed class SubscriptionActor : HandlerActor
{
    private readonly PublishedState _published;
    private readonly IActorRef _subscriber;
    private readonly KeyRange _range;
    private long _next;
    private bool _hasRead;

    /// <summary>Starts at a revision, and stops when the subscriber stops.</summary>
    public SubscriptionActor(PublishedState published, IActorRef subscriber, KeyRange range, long next)
    {
        (_published, _subscriber, _range, _next) = (published, subscriber, range, next);
        Receive<ActorIdentity>(_ => SendNext());
        Receive<StoreRoot>(_ => SendNext());
        Receive<Terminated>(_ => Context.Stop(Self));
    }

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Context.Watch(_subscriber);
        SendNext();
    }

    private void SendNext()
    {
        var root = _published.Current;
        if (root.Kv.IsReleased)
        {
            _published.WaitForAsync(root.AppliedIndex + 1).AsTask().PipeTo(Self);
            return;
        }

        (var found, _next) = ChangeReader.Read(root.Kv, _range, _next);
        if (found is not null)
        {
            if (_hasRead && found is KvCompacted gap)
            {
                Context.Parent.Tell(new ExtensionsCommand.Missed(_subscriber.Path.ToStringWithoutAddress(), gap.From));
            }

            _hasRead = true;
            _subscriber.Tell(found);
            _subscriber.Tell(new Identify(null));
        }
        else if (_next > root.Kv.CurrentRevision)
        {
            _published.WaitForAsync(root.AppliedIndex + 1).AsTask().PipeTo(Self);
        }
        else
        {
            Self.Tell(root);                                   // continue after other messages have been processed
        }
    }
}
