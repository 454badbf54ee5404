namespace Kv.Actors.Clustering;

/// <summary>The nodes' keys in the replicated store: directly in a member, through a client elsewhere.</summary>
/// <remarks>Each request fails with <see cref="StoreRefusedException"/> if an alarm or a missing permission prevents it.</remarks>
internal interface IClusterStore
{
    /// <summary>The newest local state. Reading it is cheap.</summary>
    ClusterView Current { get; }

    /// <summary>Makes a linearizable read.</summary>
    /// <exception cref="IOException">The store does not answer.</exception>
    Task<ClusterView> ReadAsync();

    /// <summary>Whether the store has skipped a revision, because it has gone back in time.</summary>
    /// <exception cref="IOException">The store does not answer.</exception>
    Task<bool> IsSkippedAsync(long revision);

    /// <summary>Creates a lease and keeps it alive until it is disposed of.</summary>
    /// <exception cref="IOException">The store does not answer.</exception>
    Task<IClusterLease> GrantAsync(TimeSpan ttl);

    /// <summary>Writes nodes' keys, if the conditions hold.</summary>
    /// <returns>The revision of the write; 0 if a condition did not hold.</returns>
    /// <exception cref="IOException">The store does not answer; the write may still have been applied.</exception>
    Task<long> WriteAsync(ClusterWrite write);
}

/// <summary>A lease in the store.</summary>
internal interface IClusterLease : IAsyncDisposable
{
    long Id { get; }

    /// <summary>Whether it is certain to be alive. Permanently false from shortly before it may expire, also after a process pause.</summary>
    bool IsHeld { get; }
}

/// <summary>A conditional change of the nodes' keys, in one transaction.</summary>
internal sealed record ClusterWrite
{
    /// <summary>The key of the put that <see cref="NeedsSpace"/> adds. It is never written.</summary>
    public const string UnwrittenKey = ClusterNode.Prefix + "unwritten";

    /// <summary>Whether the NOSPACE alarm must refuse this write even without <see cref="Puts"/>. It then has a put whose condition never holds.</summary>
    public bool NeedsSpace { get; init; }

    /// <summary>Keys to write, each with its <see cref="ClusterNode.Lease"/>.</summary>
    public IReadOnlyList<ClusterNode> Puts { get; init; } = [];

    /// <summary>A key to delete; null for none.</summary>
    public ClusterNode? Delete { get; init; }

    /// <summary>Nodes whose keys must be unchanged. A <see cref="ClusterNode.Modified"/> of 0 requires the key to be missing.</summary>
    public IReadOnlyList<ClusterNode> Unchanged { get; init; } = [];

    /// <summary>A revision after which no key under <see cref="ClusterNode.Prefix"/> may have been written; null for no such condition.</summary>
    public long? NoneAfter { get; init; }
}
