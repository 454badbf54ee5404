using Akka.Event;
using Kv.Actors.Consumers;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Finds the offset at which a run begins, and starts the projection over if there is none.</summary>
/// <remarks>An offset in the application's database decides. The store has a copy, which tells the journal which events are still needed.</remarks>
internal sealed class ProjectionStart(ProjectionDefinition projection, ProjectionProgress progress, IOwnerLease lease, ProjectionWriter writer)
{
    private readonly ProjectionKeys _keys = projection.Keys;
    private readonly KvProjectionOptions _options = projection.Options;

    /// <exception cref="InvalidDataException">The offset cannot be used.</exception>
    public async Task<ExternalOffset> FindAsync(CancellationToken cancel)
    {
        var state = await ProjectionState.ReadAsync(projection, projection.Patient, cancel).ConfigureAwait(false);
        writer.OffsetRevision = state.Offset?.ModRevision ?? 0;
        if (state.IsSuperseded || state.RefusedRebuild is not null)
        {
            throw new ProjectionFencedException();
        }

        if (_keys.DecodeOffset(state.Offset) is { } stored)
        {
            if (_options.LoadOffset is null)
            {
                return new ExternalOffset(_options.Version, stored, 0);
            }

            progress.Calling(nameof(_options.LoadOffset));
            var external = await ExternalOffset.LoadAsync(projection, cancel).ConfigureAwait(false);
            if (external.Version >= _options.Version || (external == default && stored == 0))
            {
                await AlignAsync(state, stored, external, cancel).ConfigureAwait(false);
                return external;
            }
        }

        await StartOverAsync(state, cancel).ConfigureAwait(false);
        return default;
    }

    private async Task AlignAsync(ProjectionState state, long stored, ExternalOffset external, CancellationToken cancel)
    {
        if (external.Version > _options.Version)
        {
            throw new InvalidDataException($"Its database was written by version {external.Version} of the projection. {_keys.Advice}");
        }

        if (external.Position > stored)
        {
            await RequireEventAsync(external, cancel).ConfigureAwait(false);
            await writer.MoveAsync(external.Position, new EventStoreWrite(), cancel).ConfigureAwait(false);
            progress.Committed(0);
        }
        else if (external.Position < stored)                   // the database was restored
        {
            await MoveBackAsync(external.Position, _keys.Register(state.Registration), isLossAccepted: false, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The database is ahead after a crash between the two commits, and after a restore of the store. Only the crash leaves its last event.</summary>
    private async Task RequireEventAsync(ExternalOffset external, CancellationToken cancel)
    {
        var start = EventPosition.StartOf(EventPosition.RevisionOf(external.Position));
        var events = projection.Read(start - 1).TakeWhile(one => one.Offset <= external.Position);
        if (!await events.AnyAsync(one => one.Record.Timestamp == external.Timestamp, cancel).ConfigureAwait(false))
        {
            throw new InvalidDataException($"Its database has events that the store does not have, as after a restore of the store. {_keys.Advice}");
        }
    }

    private async Task StartOverAsync(ProjectionState state, CancellationToken cancel)
    {
        var clear = _keys.Register(state.Registration);
        clear.Deletes.Add((_keys.Model, EventKeys.After(_keys.Model)));
        clear.Deletes.Add((_keys.Skipped, EventKeys.After(_keys.Skipped)));
        await MoveBackAsync(offset: null, clear, state.IsLossAccepted, cancel).ConfigureAwait(false);

        var model = projection.OpenModel();
        if (_options.OnReset is { } reset)
        {
            ProjectionFencedException.ThrowIfLost(lease);
            progress.Calling(nameof(_options.OnReset));
            var context = projection.CreateContext(model, cancel);
            await reset(context).ConfigureAwait(false);
            model.Add(context.Close());
        }

        if (_options.LoadOffset is not null && await ExternalOffset.LoadAsync(projection, cancel).ConfigureAwait(false) != default)
        {
            throw new InvalidOperationException("OnReset must also clear the offset that LoadOffset reads.");
        }

        var first = new EventStoreWrite();
        model.MoveTo(first);
        if (state.IsLossAccepted)
        {
            first.Deletes.Add((_keys.AcceptLoss, null));
        }

        await writer.MoveAsync(0, first, cancel).ConfigureAwait(false);
        progress.Committed(0);
    }

    /// <summary>Commits an earlier offset, and marks the projection as incomplete if events after it may have been removed.</summary>
    private async Task MoveBackAsync(long? offset, EventStoreWrite write, bool isLossAccepted, CancellationToken cancel)
    {
        var deletedTag = _keys.DeletedTag;
        var (found, _) = await projection.Patient.GetAsync([deletedTag], cancel).ConfigureAwait(false);
        var lastRemoval = found[0]?.ModRevision ?? 0;
        if (!isLossAccepted && lastRemoval > EventPosition.RevisionOf(offset ?? 0))
        {
            write.Puts.Add((_keys.Incomplete, default));
            projection.Log.Warning("The projection {0} {1}", _options.Name, projection.IncompleteReport);
        }
        else
        {
            write.Conditions.Add((deletedTag, lastRemoval));
            if (offset is null)
            {
                write.Deletes.Add((_keys.Incomplete, null));
            }
        }

        await writer.MoveAsync(offset, write, cancel).ConfigureAwait(false);
    }
}
