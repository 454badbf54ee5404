using Akka.Actor;

namespace Kv.Actors.Dispatch;

/// <summary>The message queue of an actor that <see cref="PacedExecutor"/> may throttle.</summary>
internal interface IPacedQueue
{
    /// <summary>The actor.</summary>
    IActorRef Owner { get; }

    /// <summary>Throttles busy actors; null while no member runs in this process, or if throttling is turned off.</summary>
    ActorPacer? Pacer { get; }

    /// <summary>The actor's turns; null until the first one is measured.</summary>
    PacedTurns? Turns { get; set; }
}
