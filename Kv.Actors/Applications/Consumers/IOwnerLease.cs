namespace Kv.Actors.Consumers;

/// <summary>Elects the one instance that runs a consumer or a projection, by a key with that instance's lease.</summary>
internal interface IOwnerStore
{
    /// <summary>Returns null if a key has a lease. Otherwise no instance owns it, and the result is its revision, or 0 if it is missing.</summary>
    Task<long?> FindUnownedAsync(byte[] key, CancellationToken cancel);

    /// <summary>Creates a lease that is renewed until it is disposed.</summary>
    Task<IOwnerLease> GrantAsync(TimeSpan ttl, CancellationToken cancel);
}

/// <summary>The lease of the instance that runs a consumer or a projection.</summary>
internal interface IOwnerLease : IAsyncDisposable
{
    long Id { get; }

    /// <summary>Cancelled before the lease can end.</summary>
    CancellationToken Lost { get; }

    /// <summary>Whether it is still held. After a pause of the process, this may be false before <see cref="Lost"/> is cancelled.</summary>
    bool IsHeld { get; }

    /// <summary>Puts a key with this lease, if it still has a revision.</summary>
    Task<bool> TryPutAsync(byte[] key, byte[] value, long revision, CancellationToken cancel);
}
