namespace Kv.Gateway.Peers;

/// <summary>A server listens at a peer URL, but it and this member have no TLS connection: one of them rejects the other's certificate or settings.</summary>
internal sealed class PeerTlsException(string message, Exception? cause = null) : IOException(message, cause);
