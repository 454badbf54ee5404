using Akka.Persistence;

namespace Kv.Actors.Messaging;

/// <summary>
/// A persistent actor that registers a handler for each type of command and of recovered event in its constructor; see <see cref="HandlerActor"/>.
/// </summary>
internal abstract class PersistentHandlerActor : UntypedPersistentActor
{
    private readonly MessageHandlers _commands = new(), _recovered = new();

    /// <summary>Adds a handler for commands. Handlers are tried in the order in which they were added.</summary>
    protected void Command<T>(Action<T> handle) => _commands.Add(handle);

    /// <summary>Adds a handler for recovered events and snapshots. Handlers are tried in the order in which they were added.</summary>
    protected void Recover<T>(Action<T> handle) => _recovered.Add(handle);

    /// <summary>Drops all further commands. The handlers of writes in progress still run.</summary>
    protected void IgnoreCommands() => Become(static _ => { });

    /// <inheritdoc/>
    protected sealed override void OnCommand(object message) => Handle(_commands, message);

    /// <inheritdoc/>
    protected sealed override void OnRecover(object message) => Handle(_recovered, message);

    private void Handle(MessageHandlers handlers, object message)
    {
        if (!handlers.TryHandle(message))
        {
            Unhandled(message);
        }
    }
}
