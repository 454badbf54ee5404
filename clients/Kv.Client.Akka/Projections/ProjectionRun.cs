using System.Diagnostics;
using System.Threading.Channels;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Handles events from the stored offset on, until something fails. The next run reads all of its state from the store again.</summary>
/// <remarks>
/// Each commit writes the read model and the offset together, on condition that the owner and the offset are unchanged. So the commit of a former owner, a
/// repeated commit and a commit from before a reset all change nothing.
/// </remarks>
/// <param name="owner">This process's value of the owner key.</param>
internal sealed class ProjectionRun(ProjectionDefinition projection, ProjectionProgress progress, IProjectionLease lease, byte[] owner)
{
    /// <summary>The value of <see cref="OffsetRevision"/> while it is not known.</summary>
    public const long Unknown = -1;

    private const int EventsAhead = 512;
    private const int MaxBatchEvents = 1000;

    /// <summary>Limits the work of a slow handler that is repeated after a crash.</summary>
    private static readonly TimeSpan _maxBatchTime = TimeSpan.FromMilliseconds(250);

    private readonly ProjectionKeys _keys = projection.Keys;
    private readonly ReadModel _model = new(projection.Patient, projection.Keys.Model);
    private long _offsetRevision = Unknown;
    private long _handledOffset;
    private int _uncommitted;

    /// <summary>The revision of the offset key as this run knows it; 0 if the key is missing.</summary>
    public long OffsetRevision => Volatile.Read(ref _offsetRevision);

    /// <summary>Runs until it is cancelled or fails.</summary>
    /// <exception cref="ProjectionFencedException">The owner or the offset has changed.</exception>
    public async Task RunAsync(CancellationToken cancel)
    {
        await ResumeAsync(cancel).ConfigureAwait(false);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var events = Channel.CreateBounded<StoredEvent>(EventsAhead);
        var reading = ReadAsync(_handledOffset, events.Writer, ended.Token);
        try
        {
            progress.Waiting();
            while (await events.Reader.WaitToReadAsync(cancel).ConfigureAwait(false))
            {
                await HandleBatchAsync(events.Reader, cancel).ConfigureAwait(false);
                if (events.Reader.Count == 0)
                {
                    progress.Waiting();
                }
            }

            await reading.ConfigureAwait(false);
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Reads the offset. Without one, it clears the read model and starts over.</summary>
    private async Task ResumeAsync(CancellationToken cancel)
    {
        var (found, _) = await projection.Patient.GetAsync([_keys.Offset], cancel).ConfigureAwait(false);
        Volatile.Write(ref _offsetRevision, found[0]?.ModRevision ?? 0);
        if (found[0] is { } stored)
        {
            _handledOffset = _keys.DecodeOffset(stored);
            return;
        }

        var clear = Fenced();
        clear.Deletes.Add((_keys.Model, EventKeys.After(_keys.Model)));
        await ApplyAsync(clear, cancel).ConfigureAwait(false);
        if (projection.Options.OnReset is { } reset)
        {
            progress.Resetting();
            var context = new KvProjectionContext(_model, projection.Services, cancel);
            await reset(context).ConfigureAwait(false);
            _model.Add(context.Close());
        }

        await CommitAsync(cancel).ConfigureAwait(false);
    }

    private async Task ReadAsync(long after, ChannelWriter<StoredEvent> events, CancellationToken cancel)
    {
        try
        {
            await foreach (var one in projection.FollowAsync(after, cancel).ConfigureAwait(false))
            {
                await events.WriteAsync(one, cancel).ConfigureAwait(false);
            }
        }
        finally
        {
            events.Complete();
        }
    }

    private async Task HandleBatchAsync(ChannelReader<StoredEvent> events, CancellationToken cancel)
    {
        using var activity = progress.StartBatch();
        var started = Stopwatch.GetTimestamp();
        try
        {
            while (events.TryRead(out var one))
            {
                await HandleAsync(one, cancel).ConfigureAwait(false);
                if (_uncommitted >= MaxBatchEvents || Stopwatch.GetElapsedTime(started) >= _maxBatchTime)
                {
                    break;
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
            // Also after a failure or a stop, so that the events before it are not handled again.
            if (_uncommitted > 0)
            {
                await CommitAsync(cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Handles a stored event. The events that an adapter makes of it share its offset, so they take effect together.</summary>
    private async Task HandleAsync(StoredEvent one, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        if (!lease.IsHeld)
        {
            throw new ProjectionFencedException();
        }

        progress.Handling(one);
        var context = new KvProjectionContext(_model, projection.Services, cancel);
        foreach (var envelope in projection.Journal.Adapt(one))
        {
            await projection.Handler(envelope, context).ConfigureAwait(false);
        }

        var writes = context.Close();
        if (_uncommitted > 0 && !_model.HasRoomFor(writes))
        {
            await CommitAsync(cancel).ConfigureAwait(false);
        }

        _model.Add(writes);
        _handledOffset = one.Offset;
        _uncommitted++;

        // An event with oversized writes is committed alone, so that a refusal names that event.
        if (_model.IsFull)
        {
            await CommitAsync(cancel).ConfigureAwait(false);
        }
    }

    private async Task CommitAsync(CancellationToken cancel)
    {
        var write = Fenced();
        _model.MoveTo(write);
        write.Puts.Add((_keys.Offset, _keys.EncodeOffset(_handledOffset)));
        var events = _uncommitted;
        _uncommitted = 0;
        Volatile.Write(ref _offsetRevision, Unknown);
        var revision = await ApplyAsync(write, cancel).ConfigureAwait(false);
        Volatile.Write(ref _offsetRevision, revision);
        progress.Committed(events);
    }

    private EventStoreWrite Fenced()
    {
        var write = new EventStoreWrite();
        write.Values.Add((_keys.Owner, owner));
        write.Conditions.Add((_keys.Offset, OffsetRevision));
        return write;
    }

    private async Task<long> ApplyAsync(EventStoreWrite write, CancellationToken cancel)
    {
        var (revision, isApplied) = await projection.Patient.CommitPatientlyAsync(write, cancel).ConfigureAwait(false);
        return isApplied ? revision : throw new ProjectionFencedException();
    }
}

/// <summary>Ends a run whose state is outdated: another process owns the projection, it was reset, or the answer to a commit was lost.</summary>
internal sealed class ProjectionFencedException() : Exception("The owner or the offset of the projection has changed.");
