namespace Kv.Actors.Messaging;

/// <summary>Handlers for kinds of messages, tried in the order in which they were added.</summary>
internal sealed class MessageHandlers
{
    private readonly List<Func<object, bool>> _handlers = [];

    /// <summary>Adds a handler for messages of a type.</summary>
    /// <param name="isMeant">Selects the messages to handle; null for all.</param>
    public void Add<T>(Action<T> handle, Predicate<T>? isMeant = null) => _handlers.Add(message =>
    {
        if (message is not T typed || isMeant?.Invoke(typed) == false)
        {
            return false;
        }

        handle(typed);
        return true;
    });

    /// <summary>Passes a message to the first handler that accepts it.</summary>
    /// <returns>False if no handler accepts it.</returns>
    public bool TryHandle(object message)
    {
        foreach (var handler in _handlers)
        {
            if (handler(message))
            {
                return true;
            }
        }

        return false;
    }
}
