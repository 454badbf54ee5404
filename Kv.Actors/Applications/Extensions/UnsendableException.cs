using System.Runtime.Serialization;

namespace Kv.Actors.Extensions;

/// <summary>
/// Thrown for a message or an event that no serializer accepts. Akka logs exceptions in full, so this one prints as a single line: its stack trace would not
/// show the sender anyway.
/// </summary>
internal sealed class UnsendableException(string message, Exception? cause = null) : SerializationException(message, cause)
{
    /// <inheritdoc/>
    public override string ToString() => Message;
}
