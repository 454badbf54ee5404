using Kv.Actors.Consumers;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Commits the writes of one run, on condition that the owner and the offset are unchanged.</summary>
/// <remarks>So the commit of a former owner, a repeated commit and a commit from before a reset all change nothing.</remarks>
/// <param name="owner">This process's value of the owner key.</param>
internal sealed class ProjectionWriter(ProjectionDefinition projection, byte[] owner)
{
    /// <summary>The value of <see cref="OffsetRevision"/> while it is not known.</summary>
    public const long Unknown = -1;

    private readonly ProjectionKeys _keys = projection.Keys;
    private long _offsetRevision = Unknown;

    /// <summary>The revision of the offset key as this run knows it; 0 if the key is missing.</summary>
    public long OffsetRevision
    {
        get => Volatile.Read(ref _offsetRevision);
        set => Volatile.Write(ref _offsetRevision, value);
    }

    /// <summary>Commits a write that leaves the offset as it is.</summary>
    /// <exception cref="ProjectionFencedException">A condition was not true.</exception>
    public Task CommitAsync(EventStoreWrite write, CancellationToken cancel) => ApplyAsync(write, OffsetRevision, cancel);

    /// <summary>Commits a write together with an offset, or with the deletion of the offset for null.</summary>
    /// <exception cref="ProjectionFencedException">A condition was not true.</exception>
    public async Task MoveAsync(long? offset, EventStoreWrite write, CancellationToken cancel)
    {
        if (offset is { } position)
        {
            write.Puts.Add((_keys.Offset, _keys.EncodeOffset(position)));
        }
        else
        {
            write.Deletes.Add((_keys.Offset, null));
        }

        var revision = OffsetRevision;
        OffsetRevision = Unknown;
        try
        {
            var committed = await ApplyAsync(write, revision, cancel).ConfigureAwait(false);
            revision = offset is null ? 0 : committed;
        }
        finally
        {
            OffsetRevision = revision;
        }
    }

    private async Task<long> ApplyAsync(EventStoreWrite write, long offsetRevision, CancellationToken cancel)
    {
        write.Values.Add((_keys.Owner, owner));
        write.Conditions.Add((_keys.Offset, offsetRevision));
        var (revision, isApplied) = await projection.Patient.CommitPatientlyAsync(write, cancel).ConfigureAwait(false);
        return isApplied ? revision : throw new ProjectionFencedException();
    }
}

/// <summary>Ends a run whose state is outdated: another process owns the projection, it was reset, or the answer to a commit was lost.</summary>
internal sealed class ProjectionFencedException() : Exception("The owner or the offset of the projection has changed.")
{
    /// <summary>Call it before the application's code, whose effects the store cannot fence.</summary>
    public static void ThrowIfLost(IOwnerLease lease)
    {
        if (!lease.IsHeld)
        {
            throw new ProjectionFencedException();
        }
    }
}
