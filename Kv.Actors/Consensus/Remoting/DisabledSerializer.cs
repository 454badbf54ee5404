using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Kv.Actors.Peers;

namespace Kv.Actors.Remoting;

/// <summary>Replaces one of Akka's serializers whose messages no member needs, and refuses to write or read any.</summary>
/// <remarks>
/// <c>Settings/ReferenceConfig.cs</c> lists the serializers that it replaces, by name and id. By replacing those of Akka's system messages, PoisonPill and
/// Kill, it prevents remote systems from stopping, restarting or watching an actor. Sending such a message fails here; Akka.Remote logs that and continues. An
/// incoming message with one of those ids becomes <see cref="PeerMessage.Unreadable"/>, which no actor handles, because an exception would close the connection
/// if the message has a sequence number.
/// </remarks>
internal sealed class DisabledSerializer : SerializerWithStringManifest
{
    /// <summary>Called by Akka; replaces the serializer whose id the settings specify.</summary>
    public DisabledSerializer(ExtendedActorSystem system, Config settings)
        : base(system)
    {
        ArgumentNullException.ThrowIfNull(settings);
        Identifier = settings.GetInt("in-place-of");
    }

    /// <summary>The id of the serializer that is replaced.</summary>
    public override int Identifier { get; }

    /// <inheritdoc/>
    public override string Manifest(object o) => throw Refused(o);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => throw Refused(obj);

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) => new PeerMessage.Unreadable($"'{manifest}' of serializer {Identifier} is not accepted");

    private static SerializationException Refused(object? o) => new($"{o?.GetType()} cannot be stored or sent.");
}
