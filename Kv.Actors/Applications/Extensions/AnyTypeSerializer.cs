using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Kv.Actors.Events;

namespace Kv.Actors.Extensions;

/// <summary>
/// Akka's JSON serializer, for messages in an Akka cluster. A message that cannot be serialized is logged in one line and does not close the connection.
/// </summary>
internal sealed class AnyTypeSerializer : NewtonSoftJsonSerializer
{
    /// <summary>Created by Akka.</summary>
    public AnyTypeSerializer(ExtendedActorSystem system, Config settings)
        : base(system, settings) => CachingUnionConverter.UseIn(Settings);

    /// <inheritdoc/>
    public override int Identifier => 1;

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        try
        {
            return base.ToBinary(obj);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException and not SerializationException)
        {
            throw new UnsendableException(
                $"{obj.GetType()} cannot be sent to another node as JSON: {failure.GetBaseException().Message} Give it serializable public properties, "
                    + "or bind a serializer to it in akka.actor.serialization-bindings.", failure);
        }
    }
}
