using System.Net;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>The transport of one client connection. Thread-safe, but only one send runs at a time.</summary>
internal interface IClientSocket
{
    /// <summary>Null on a Unix socket.</summary>
    IPEndPoint? Remote { get; }

    /// <summary>The subject of the client's verified certificate, as RFC 2253 writes it; null without one.</summary>
    string? CertificateSubject { get; }

    /// <summary>The common name of that certificate; null unless certificates identify users.</summary>
    string? CertificateName => null;

    /// <summary>The connection's memory; null if it is not charged.</summary>
    ClientAccount? Account => null;

    /// <summary>Whether the memory that the member's clients hold has reached its limit.</summary>
    bool IsMemoryShort { get; }

    /// <summary>Accounts for memory that the connection holds; a negative number releases it.</summary>
    void Hold(long bytes);

    /// <summary>Sends whole frames. It completes when the transport has taken them or is closed, and does not keep the memory.</summary>
    ValueTask SendAsync(ReadOnlyMemory<byte> frames);

    /// <summary>Closes the transport at once and ends a pending send. It must not call back into the connection on the same stack.</summary>
    void Abort();
}
