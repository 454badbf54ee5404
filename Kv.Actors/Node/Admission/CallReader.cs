using Kv.Actors.Model;
using Kv.Actors.Overload;

namespace Kv.Actors.Admission;

/// <summary>Reads the calls of one protocol. The gate asks only for the time of a request that passes at once, so that allocates nothing.</summary>
/// <param name="OriginOf">Returns the address and protocol, such as <c>10.0.0.1 (Consul)</c>. It has no port, because it identifies the client.</param>
/// <param name="AbortedOf">Returns the token that is cancelled when the client has gone.</param>
/// <param name="Busy">The error after which the protocol's clients repeat a request.</param>
internal sealed record CallReader(Func<object, string> OriginOf, Func<object, CancellationToken> AbortedOf, KvError Busy = KvError.RequestTooManyRequests)
{
    /// <summary>Returns the connection of a call; null if it carries one request at a time. Such calls share the turns of their origin.</summary>
    public Func<object, object?> ConnectionOf { get; init; } = static _ => null;

    public Func<object, CallTime> TimeOf { get; init; } = static _ => CallTime.Patient;

    /// <summary>Has an object disposed when the call's response is sent or abandoned; false if the protocol cannot do that.</summary>
    public Func<object, IDisposable, bool> TryDisposeAfterResponse { get; init; } = static (_, _) => false;
}
