namespace Kv.Actors.Extensions;

/// <summary>Marks your own message types for messages between extensions on different members. They are sent as JSON.</summary>
/// <remarks>
/// The message consists of its public properties: numbers, strings, times, lists, records, <see cref="KvBytes"/> and actor
/// references. Members with different builds of the extension understand each other as long as you only add properties, with defaults. Anyone who reaches
/// the peer port can create objects of such a type, so it should contain only data.
/// </remarks>
/// <example><code>
/// record Count(string Prefix, IActorRef ReplyTo) : IKvMessage;
/// </code></example>
public interface IKvMessage;
