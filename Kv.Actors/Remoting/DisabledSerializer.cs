using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Kv.Actors.Peers;

namespace Kv.Actors.Remoting;

/// <summary>Replaces one of Akka's serializers whose messages no member needs, and refuses to write or read any.</summary>
/// <remarks>
/// Its places, by name and by number, are in <c>Settings/ReferenceConfig.cs</c>. As the serializer of Akka's system messages and of PoisonPill
/// and Kill it lets nobody stop, restart or watch an actor from elsewhere. What is sent of such a type is refused here and logged by Akka.Remote, which goes on. What comes
/// with one of those numbers becomes <see cref="PeerMessage.Unreadable"/>, which no actor takes: one that threw would cost the
/// connection where the message is a numbered one.
/// </remarks>
internal sealed class DisabledSerializer : SerializerWithStringManifest
{
    /// <summary>Called by Akka; replaces the serializer whose number the settings name.</summary>
    public DisabledSerializer(ExtendedActorSystem system, Config settings)
        : base(system)
    {
        ArgumentNullException.ThrowIfNull(settings);
        Identifier = settings.GetInt("in-place-of");
    }

    /// <summary>The number of the serializer that is replaced.</summary>
    public override int Identifier { get; }

    /// <inheritdoc/>
    public override string Manifest(object o) => throw Refused(o);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => throw Refused(obj);

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) => new PeerMessage.Unreadable($"'{manifest}' of serializer {Identifier} is not accepted");

    private static SerializationException Refused(object? o) => new($"{o?.GetType()} cannot be stored or sent.");
}
