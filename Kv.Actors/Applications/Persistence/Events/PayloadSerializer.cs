using System.Collections.Concurrent;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Persistence.Journal;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Kv.Actors.Events;

/// <summary>Turns events and snapshots into records and back, with the serializers that the actor system has for their types.</summary>
/// <param name="system">Provides the serializers.</param>
/// <param name="defaultSerializer">The name of the serializer for types without a binding; null for the serializer of <see cref="object"/>.</param>
internal sealed class PayloadSerializer(ExtendedActorSystem system, string? defaultSerializer = null)
{
    private readonly ConcurrentDictionary<Type, bool> _readable = new();

    /// <summary>Identifies, in JSON, the types that the C# compiler generates for <c>[…]</c>. Some of them cannot be deserialized.</summary>
    private static ReadOnlySpan<byte> CompilersList => "<>z__"u8;

    /// <summary>Creates the serializer of a plug-in.</summary>
    /// <remarks>Akka's fallback section is not consulted: its <c>serializer = json</c> would override a binding of <see cref="object"/>.</remarks>
    public static PayloadSerializer Of(ExtendedActorSystem system, string plugin) =>
        new(system, system.Settings.Config.GetString($"{plugin}.serializer", null) is { Length: > 0 } name ? name : null);

    /// <summary>Serializes an event, which may be <see cref="Tagged"/>, or a snapshot.</summary>
    /// <remarks>
    /// The first payload of each type, and every payload with a compiler-generated list, is deserialized as a check: an unreadable event would keep its actor
    /// from ever recovering.
    /// </remarks>
    /// <exception cref="SerializationException">It cannot be read back.</exception>
    public EventRecord Write(object payload, string manifest, string writerGuid, long timestamp)
    {
        var tags = payload is Tagged tagged ? tagged.Tags : null;
        payload = payload is Tagged { Payload: var inner } ? inner : payload;
        var serializer = system.Serialization.FindSerializerFor(payload, defaultSerializer);
        var bytes = AkkaSerialization.WithTransport(system, (serializer, payload), static one => one.serializer.ToBinary(one.payload));
        var record = new EventRecord(
            writerGuid, timestamp, serializer.Identifier, AkkaSerialization.ManifestFor(serializer, payload) ?? "",
            manifest, tags is null ? [] : [.. tags.Order(StringComparer.Ordinal)], bytes);
        if (!_readable.ContainsKey(payload.GetType()) || bytes.AsSpan().IndexOf(CompilersList) >= 0)
        {
            ReadBack(record, payload.GetType());
        }

        return record;
    }

    /// <summary>Reads the payload of a record.</summary>
    public object Read(EventRecord record) => system.Serialization.Deserialize(record.Payload.ToArray(), record.SerializerId, record.PayloadManifest);

    private void ReadBack(EventRecord record, Type type)
    {
        try
        {
            Read(record);
            _readable[type] = true;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw new SerializationException(
                $"{type} was not stored, because it could not be deserialized again: {failure.GetBaseException().Message} Declare its "
                    + "collections as arrays or List<T>, or bind a serializer to it in akka.actor.serialization-bindings.", failure);
        }
    }
}
