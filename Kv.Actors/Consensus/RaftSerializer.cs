using Akka.Actor;
using Akka.Serialization;
using Kv.Actors.Raft;
using Kv.Persistence.Journal;

namespace Kv.Actors.Replication;

/// <summary>Akka's serializer of the <see cref="RaftEvent"/>s in the journal, which names them by manifest, never by type.</summary>
internal sealed class RaftSerializer : SerializerWithStringManifest, IFrameSerializer
{
    private const string EventManifest = "e";

    /// <summary>Called by Akka.</summary>
    public RaftSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <summary>The serializer's id; Akka reserves 0 to 40.</summary>
    public override int Identifier => 2379;

    /// <inheritdoc/>
    public override string Manifest(object o) => o is RaftEvent raftEvent
        ? EventManifest
        : throw new ArgumentException($"{o?.GetType()} is not a Raft event.", nameof(o));

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => obj is RaftEvent raftEvent
        ? RaftWire.Encode(raftEvent)
        : throw new ArgumentException($"{obj?.GetType()} is not a Raft event.", nameof(obj));

    /// <inheritdoc/>
    public int SizeOf(object payload) => RaftWire.Size((RaftEvent)payload);

    /// <inheritdoc/>
    public void Write(object payload, Span<byte> destination) => RaftWire.Write((RaftEvent)payload, destination);

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) => manifest == EventManifest
        ? RaftWire.DecodeEvent(bytes)
        : throw new ArgumentException($"'{manifest}' is not the manifest of a Raft event.", nameof(manifest));
}
