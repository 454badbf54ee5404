using Google.Protobuf;
using Kv.Actors.Raft;
using Proto = Kv.Actors.Protos.Raft;

namespace Kv.Actors.Peers;

/// <summary>Encodes a message into the caller's buffer, after computing its size.</summary>
internal readonly ref struct PeerEncoder
{
    private readonly PeerMessage _message;
    private readonly Proto.PeerEnvelope? _envelope;
    private readonly int _inner;

    /// <summary>Computes the size. O(entries).</summary>
    public PeerEncoder(PeerMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        _message = message;
        switch (message)
        {
            case PeerMessage.Consensus consensus:
                _inner = RaftWire.Size(consensus.Message);
                Size = PeerWire.Size(consensus, _inner);
                break;
            case PeerMessage.SnapshotChunk chunk:
                _inner = PeerWire.BodySize(chunk);
                Size = PeerWire.Size(chunk, _inner);
                break;
            default:
                _envelope = PeerWire.Envelope(message);
                Size = _envelope.CalculateSize();
                break;
        }
    }

    /// <summary>Size of the message in bytes.</summary>
    public int Size { get; }

    /// <summary>Writes the message.</summary>
    /// <param name="destination">Exactly <see cref="Size"/> bytes.</param>
    public void Write(Span<byte> destination)
    {
        switch (_message)
        {
            case PeerMessage.Consensus consensus: PeerWire.Write(consensus, _inner, destination); break;
            case PeerMessage.SnapshotChunk chunk: PeerWire.Write(chunk, _inner, destination); break;
            default: _envelope.WriteTo(destination); break;
        }
    }
}
