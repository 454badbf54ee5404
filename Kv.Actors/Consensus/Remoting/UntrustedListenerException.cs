namespace Kv.Actors.Remoting;

/// <summary>The process at a member's URL has not proved that it is a member. It gets no data, and the reasons that it gives stop no member.</summary>
internal sealed class UntrustedListenerException(string message) : IOException(message);
