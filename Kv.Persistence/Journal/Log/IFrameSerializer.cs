namespace Kv.Persistence.Journal;

/// <summary>An Akka serializer that writes events straight into the journal's buffer, so that a batch needs no array of its own.</summary>
public interface IFrameSerializer
{
    /// <summary>Computes the size of an event in bytes.</summary>
    int SizeOf(object payload);

    /// <summary>Writes an event, as the serializer's <c>ToBinary</c> would.</summary>
    /// <param name="payload">The event.</param>
    /// <param name="destination">Exactly as many bytes as <see cref="SizeOf"/> gave.</param>
    void Write(object payload, Span<byte> destination);
}
