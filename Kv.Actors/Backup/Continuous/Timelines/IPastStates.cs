using Kv.Actors.Mvcc;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The earlier states of a running cluster that its continuous backup holds. Thread-safe.</summary>
/// <remarks>
/// Both methods throw an <see cref="InvalidDataException"/> if the backup does not have that point or is damaged, and an <see cref="IOException"/> if the
/// bucket or the local disk fails. The message is meant for the operator.
/// </remarks>
internal interface IPastStates
{
    /// <summary>Finds the revision that was current at a time.</summary>
    /// <param name="time">In milliseconds since 1970.</param>
    Task<long> FindRevisionAsync(long time, CancellationToken cancel);

    /// <summary>
    /// Rebuilds the whole store as of a revision, in a temporary directory. That costs as much as a restore, so a member holds one such state at a time: a
    /// call for another revision waits until the state is disposed, and further calls for the same revision in the next minutes reuse it.
    /// </summary>
    /// <param name="revision">May belong to an earlier lineage of this cluster, if the restore has raised the revision.</param>
    Task<IPastState> OpenAsync(long revision, CancellationToken cancel);
}

/// <summary>The keys as of one revision. They must not be read after this is disposed.</summary>
internal interface IPastState : IDisposable
{
    /// <summary>The store, whose current revision is the requested one.</summary>
    MvccRoot Keys { get; }
}
