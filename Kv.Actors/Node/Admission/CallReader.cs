using Kv.Actors.Model;

namespace Kv.Actors.Admission;

/// <summary>Reads the calls of one protocol. The gate uses it only for a request that waits, is refused or gets a lease, so others allocate nothing.</summary>
/// <param name="OriginOf">Returns the address and protocol, such as <c>10.0.0.1 (Consul)</c>. It has no port, because it identifies the client.</param>
/// <param name="AbortedOf">Returns the token that is cancelled when the client has gone.</param>
/// <param name="Busy">The error after which the protocol's clients repeat a write.</param>
internal sealed record CallReader(Func<object, string> OriginOf, Func<object, CancellationToken> AbortedOf, KvError Busy = KvError.RequestTooManyRequests);
