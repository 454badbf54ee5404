using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Shared;

/// <summary>A caller that may access every key, such as the member itself in its background work.</summary>
internal sealed class UnrestrictedCaller(CancellationToken aborted) : IStoreCaller
{
    /// <inheritdoc/>
    public CancellationToken Aborted => aborted;

    /// <inheritdoc/>
    public string Origin { get; init; } = "this member";

    /// <inheritdoc/>
    public ValueTask<Outcome<KeyAccess>> FindAccessAsync(StoreRoot root) => ValueTask.FromResult<Outcome<KeyAccess>>(KeyAccess.All);
}
