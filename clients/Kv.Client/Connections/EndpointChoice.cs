namespace Kv.Client.Connections;

/// <summary>Chooses the endpoint for the next call: the current one as long as it answers, then the next in the list.</summary>
/// <param name="count">The number of endpoints.</param>
/// <param name="first">The first endpoint, chosen at random so that clients spread across the members.</param>
internal sealed class EndpointChoice(int count, int first)
{
    private int _current = first;

    /// <summary>Index of the endpoint to call.</summary>
    public int Current => Volatile.Read(ref _current);

    /// <summary>Moves on from an endpoint that did not answer. If many calls report the same failure, it counts once.</summary>
    /// <returns>Whether this report changed the endpoint.</returns>
    public bool Leave(int endpoint) => count > 1 && Leave(endpoint, (endpoint + 1) % count);

    /// <summary>Moves on to a given endpoint.</summary>
    /// <inheritdoc cref="Leave(int)" path="/returns"/>
    public bool Leave(int endpoint, int next) => Interlocked.CompareExchange(ref _current, next, endpoint) == endpoint;
}
