using System.Diagnostics;
using Akka.Event;
using Akka.Persistence.Query;
using Kv.Actors.Consumers;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Handles events from the stored offset on, until something fails. The next run reads all of its state from the store again.</summary>
internal sealed class ProjectionRun(ProjectionDefinition projection, ProjectionProgress progress, IOwnerLease lease, ProjectionWriter writer)
{
    /// <summary>Limits the work of a slow handler that is repeated after a crash.</summary>
    private static readonly TimeSpan _maxUncommittedTime = TimeSpan.FromMilliseconds(250);

    /// <summary>A restore of the application's database, or the late reset of a paused process, is noticed after this time without events.</summary>
    private static readonly TimeSpan _idleCheckInterval = TimeSpan.FromSeconds(5);

    private readonly KvProjectionOptions _options = projection.Options;
    private readonly SkippedEvents _skipped = new(projection, progress, writer);
    private ReadModel _model = projection.OpenModel();
    private ExternalOffset _handled;
    private int _uncommitted;
    private bool _hasStoredOffset;

    private bool IsExternal => _options.LoadOffset is not null;

    /// <summary>Runs until it is cancelled or fails.</summary>
    /// <exception cref="ProjectionFencedException">The owner or the offset has changed.</exception>
    public async Task RunAsync(CancellationToken cancel)
    {
        _handled = await new ProjectionStart(projection, progress, lease, writer).FindAsync(cancel).ConfigureAwait(false);
        progress.Waiting();
        var idleTime = IsExternal ? _idleCheckInterval : Timeout.InfiniteTimeSpan;
        var batches = ReadAhead.BatchesAsync(projection.Follow(_handled.Position), static one => one.Record.Bytes, idleTime, cancel);
        await foreach (var events in batches.ConfigureAwait(false))
        {
            if (events.Length > 0)
            {
                await HandleAndCommitAsync(events, cancel).ConfigureAwait(false);
                progress.Waiting();
            }
            else if (await HasOtherOffsetAsync(cancel).ConfigureAwait(false))
            {
                throw new ProjectionFencedException();
            }
        }
    }

    private async ValueTask<bool> HasOtherOffsetAsync(CancellationToken cancel) =>
        IsExternal && await ExternalOffset.LoadAsync(projection, cancel).ConfigureAwait(false) != _handled;

    private async Task HandleAndCommitAsync(StoredEvent[] events, CancellationToken cancel)
    {
        using var activity = progress.StartBatch();
        var started = Stopwatch.GetTimestamp();
        try
        {
            foreach (var together in events.Chunk(projection.Handler.TakesBatches ? events.Length : 1))
            {
                await HandleAsync(together, cancel).ConfigureAwait(false);
                if (Stopwatch.GetElapsedTime(started) >= _maxUncommittedTime)
                {
                    await CommitAsync(cancel).ConfigureAwait(false);
                    started = Stopwatch.GetTimestamp();
                }
            }
        }
        catch (Exception failure) when (!cancel.IsCancellationRequested)
        {
            activity?.SetStatus(ActivityStatusCode.Error, failure.Message);
            throw;
        }
        finally
        {
            await CommitAsync(cancel).ConfigureAwait(false);   // also after a failure or a stop, so that the events before it are not handled again
        }
    }

    /// <summary>Handles events together. If that fails, it halves them until the failing event is alone, and can be named or skipped.</summary>
    private async Task HandleAsync(StoredEvent[] events, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        ProjectionFencedException.ThrowIfLost(lease);
        progress.Handling(events[0]);
        List<EventEnvelope>? envelopes = null;
        try
        {
            var skipped = new List<KvProjectionFailure>();
            envelopes = Read(events, skipped);
            await DeliverAsync(events, envelopes, skipped, cancel).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not (EventStoreException or ProjectionFencedException) && !cancel.IsCancellationRequested)
        {
            if (await HasOtherOffsetAsync(cancel).ConfigureAwait(false))
            {
                projection.Log.Warning("The projection {0} continues from the offset in its database, after: {1}", _options.Name, failure.Message);
                throw new ProjectionFencedException();
            }

            if (events is not [var one])
            {
                projection.Log.Info("The projection {0} splits a batch of {1} events, after: {2}", _options.Name, events.Length, failure.Message);
                await HandleAsync(events[..(events.Length / 2)], cancel).ConfigureAwait(false);
                await HandleAsync(events[(events.Length / 2)..], cancel).ConfigureAwait(false);
                return;
            }

            var failed = new KvProjectionFailure(one.Id, one.SequenceNr, IsUnreadable: false, failure);
            if (envelopes is null || _options.ShouldSkip?.Invoke(failed) != true)
            {
                throw;
            }

            await DeliverAsync(events, [], [failed], cancel).ConfigureAwait(false);
        }

        await RequireStoredOffsetAsync(cancel).ConfigureAwait(false);
    }

    /// <summary>Deserializes events. Those that an adapter makes of one stored event share its offset, so they take effect together.</summary>
    private List<EventEnvelope> Read(StoredEvent[] events, List<KvProjectionFailure> skipped)
    {
        var envelopes = new List<EventEnvelope>(events.Length);
        foreach (var one in events)
        {
            try
            {
                envelopes.AddRange(projection.Journal.Adapt(one).ToList());
            }
            catch (Exception failure) when (_options.ShouldSkip is { } shouldSkip)
            {
                skipped.Add(new KvProjectionFailure(one.Id, one.SequenceNr, IsUnreadable: true, failure));
                if (!shouldSkip(skipped[^1]))
                {
                    throw;
                }
            }
        }

        return envelopes;
    }

    private async Task DeliverAsync(StoredEvent[] events, List<EventEnvelope> envelopes, List<KvProjectionFailure> skipped, CancellationToken cancel)
    {
        var next = ExternalOffset.After(events[^1], _options.Version);
        var context = projection.CreateContext(_model, cancel);
        if (IsExternal)
        {
            _skipped.Add(skipped);
            await _skipped.FlushAsync(cancel).ConfigureAwait(false);
            await projection.Handler.HandleAsync(new KvProjectionBatch(envelopes, $"{_handled}", $"{next}"), context).ConfigureAwait(false);
        }
        else
        {
            await projection.Handler.HandleAsync(new KvProjectionBatch(envelopes, "", ""), context).ConfigureAwait(false);
            _skipped.Add(skipped);
        }

        var writes = context.Close();
        var isAlone = !_model.HasRoomFor(writes);
        if (isAlone)
        {
            await CommitAsync(cancel).ConfigureAwait(false);
        }

        _model.Add(writes);
        _handled = next;
        _uncommitted += events.Length;
        if (isAlone && _model.IsFull)
        {
            await CommitLargeAsync(cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Commits large writes by themselves, so that a refusal is a failure of their events.</summary>
    private async Task CommitLargeAsync(CancellationToken cancel)
    {
        try
        {
            await CommitAsync(cancel).ConfigureAwait(false);
        }
        catch (EventStoreException refused) when (refused.Failure == EventStoreFailure.TooLarge)
        {
            _model = projection.OpenModel();
            throw new InvalidOperationException("Its writes are too large for one request (kv.limits.max-request-bytes).", refused);
        }
    }

    /// <summary>Checks once that the handler stores its offset. Otherwise the mistake would show only after a restart.</summary>
    private async Task RequireStoredOffsetAsync(CancellationToken cancel)
    {
        if (!_hasStoredOffset && await HasOtherOffsetAsync(cancel).ConfigureAwait(false))
        {
            _uncommitted = 0;
            throw new InvalidOperationException("LoadOffset does not return the Offset of the last batch. The handler must commit it, also without events.");
        }

        _hasStoredOffset = true;
    }

    private async Task CommitAsync(CancellationToken cancel)
    {
        var events = _uncommitted;
        if (events == 0)
        {
            return;
        }

        _uncommitted = 0;
        await _skipped.FlushAsync(cancel).ConfigureAwait(false);
        var write = new EventStoreWrite();
        _model.MoveTo(write);
        await writer.MoveAsync(_handled.Position, write, cancel).ConfigureAwait(false);
        progress.Committed(events);
    }
}
