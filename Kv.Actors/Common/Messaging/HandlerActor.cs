using Akka.Actor;
using Akka.Dispatch;

namespace Kv.Actors.Messaging;

/// <summary>An actor that registers a handler for each type of message, in its constructor or in <see cref="Become(Action)"/>.</summary>
/// <remarks>
/// Akka's <c>ReceiveActor</c> compiles its handlers from expression trees. That adds 100 ms to each start, and a native program can only interpret such code.
/// </remarks>
internal abstract class HandlerActor : ActorBase
{
    private readonly MessageHandlers _first = new();
    private MessageHandlers _current;

    /// <summary>Starts without handlers.</summary>
    protected HandlerActor() => _current = _first;

    /// <inheritdoc/>
    protected sealed override bool Receive(object message) => _first.TryHandle(message);

    /// <summary>Adds a handler. Handlers are tried in the order in which they were added.</summary>
    protected void Receive<T>(Action<T> handle, Predicate<T>? isMeant = null) => _current.Add(handle, isMeant);

    /// <summary>Adds an asynchronous handler. The next message waits until it has completed.</summary>
    protected void ReceiveAsync<T>(Func<T, Task> handle) => _current.Add<T>(message => ActorTaskScheduler.RunTask(() => handle(message)));

    /// <summary>Replaces all handlers.</summary>
    /// <param name="configure">Adds the new ones.</param>
    protected void Become(Action configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var next = _current = new MessageHandlers();
        configure();
        Become(next.TryHandle);
    }
}
