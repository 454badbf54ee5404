using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Common;

/// <summary>A read that waits until its result has a newer index than the client has seen.</summary>
/// <param name="Identity">Equal for queries that have the same response in the same state and with the same permissions.</param>
/// <param name="Ranges">The keys that the response depends on.</param>
/// <param name="IndexIn">Computes the query's index in a state, from the keys that the caller may see.</param>
/// <param name="Index">The index that the client has seen.</param>
/// <param name="Wait">The time after which the query returns even without a change.</param>
/// <param name="Respond">Builds the response from a state and the query's index in that state.</param>
internal sealed record BlockingQuery<TResponse>(
    string Identity, IReadOnlyList<KeyRange> Ranges, Func<StoreView, long> IndexIn, long Index, TimeSpan Wait, Func<StoreView, long, TResponse> Respond);
