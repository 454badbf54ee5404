using Kv.Actors.Events;

namespace Kv.Actors.Consumers;

/// <summary>A change with its place in a run.</summary>
/// <param name="Number">Counts the changes of the run from 1.</param>
/// <param name="After">The position to store when it is handled.</param>
internal sealed record ConsumedChange(KeyChange Change, ConsumerRun Run, long Number, ConsumerPosition After);

/// <summary>Delivers changes from the stored position on, until its state is outdated or something fails. The next run reads the position again.</summary>
/// <remarks>
/// Each commit requires that the owner and the position are unchanged. So the commit of a former owner, a repeated commit and a commit from before the
/// position was deleted all change nothing. Reading, handling and polling may run on different threads.
/// </remarks>
/// <param name="identity">This instance's value of the owner key.</param>
internal sealed class ConsumerRun(Consumer consumer, IOwnerLease lease, byte[] identity, CancellationToken stop) : IDisposable
{
    public const ConfigureAwaitOptions WithoutException = ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private readonly ConsumerDefinition _definition = consumer.Definition;
    private readonly CancellationTokenSource _ending = new();
    private readonly Lock _gate = new();
    private Task _commit = Task.CompletedTask;
    private ConsumerReader _reader = null!;
    private ConsumerPosition _stored;
    private long _storedAt;
    private long _read, _committed;

    public ConsumerDefinition Definition => _definition;

    /// <summary>Passes the changes to the handler, and commits them.</summary>
    public ConsumerBatch Batch => field ??= new ConsumerBatch(this);

    public CancellationToken Ended => _ending.Token;

    /// <summary>Whether the handler may still get changes of this run. The store cannot fence its other effects.</summary>
    public bool IsActive => !_ending.IsCancellationRequested && lease.IsHeld;

    /// <summary>Whether a change was read and is not committed.</summary>
    public bool HasUncommitted => Volatile.Read(ref _read) != Volatile.Read(ref _committed);

    /// <summary>The revision that created the position key.</summary>
    public long CreatedAt { get; private set; }

    /// <returns>False if this instance is no longer the owner.</returns>
    public async Task<bool> RunAsync(Func<ConsumerRun, Task> deliver)
    {
        using var stopping = stop.Register(End);
        using var losing = lease.Lost.Register(End);
        var polling = Task.CompletedTask;
        try
        {
            var (found, revision) = await GetAsync(_definition.Keys.Owner, _definition.Keys.Position, _definition.Keys.Quiet);
            if (!IsOwn(found[0]))
            {
                return false;
            }

            _reader = await OpenAsync(found[1], revision);
            polling = PollAsync();
            await deliver(this);
        }
        catch (OperationCanceledException) when (Ended.IsCancellationRequested)
        {
            return true;
        }
        finally
        {
            End();
            await polling.ConfigureAwait(WithoutException);
        }

        return true;
    }

    /// <summary>Returns the changes in pages, until the run ends.</summary>
    /// <exception cref="ConsumerException">Changes are missing.</exception>
    public IAsyncEnumerable<ConsumedChange[]> ReadAsync() => _reader.ReadAsync();

    /// <summary>Numbers a change that was read.</summary>
    public ConsumedChange Add(KeyChange change, ConsumerPosition after)
    {
        using var locked = _gate.EnterScope();
        consumer.Progress.Read(after.ListFrom is null ? change.Revision : after.Next);
        return new ConsumedChange(change, this, ++_read, after);
    }

    /// <summary>Notes that the changes from a revision on wait, although they cannot be read.</summary>
    public void Missed(long revision) => consumer.Progress.Read(revision);

    public Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(params byte[][] keys) =>
        _definition.RepeatAsync(() => _definition.Store.GetAsync(keys, Ended), Ended);

    /// <summary>Commits a write together with the position after a change.</summary>
    /// <returns>The revision.</returns>
    /// <exception cref="OperationCanceledException">The run has ended, for example because a condition was not true.</exception>
    public async Task<long> CommitAsync(EventStoreWrite write, ConsumedChange last)
    {
        var revision = await EnqueueAsync(write, last.After);
        using var locked = _gate.EnterScope();
        _committed = last.Number;
        consumer.Progress.Advanced(HasUncommitted ? last.After.Next : null);
        return revision;
    }

    /// <summary>Ends the run if a restore has left its reader behind, but not the stored position. Call it while nothing is uncommitted.</summary>
    /// <param name="missing">The revision at which the reader cannot continue.</param>
    /// <exception cref="OperationCanceledException">The run has ended. The next one continues from the stored position.</exception>
    public async Task EndIfRestoredAsync(long missing)
    {
        var (found, revision) = await GetAsync(_definition.Keys.Position);
        var isReverted = found[0]?.ModRevision != _storedAt;
        var mayBeSkipped = _stored.Next < missing && missing <= revision;
        if (isReverted || (mayBeSkipped && await IsCompactedAsync(missing) && await FindOldestAsync() < missing))
        {
            End();
            throw new OperationCanceledException(Ended);
        }
    }

    /// <summary>Cancels the handler's token. The callbacks on it are the application's code, and the caller may be a member's supervisor.</summary>
    public void End()
    {
        try
        {
            _ending.Cancel();
        }
        catch (AggregateException failure)
        {
            _definition.Warn($"{_definition.Subject} has a callback on its cancellation token that has thrown: {failure.GetBaseException().Message}");
        }
    }

    /// <summary>Ends the run. The token stays usable, because a stream may still hold changes of this run.</summary>
    public void Dispose() => End();

    private bool IsOwn(EventStoreEntry? owner) => owner is { } entry && entry.Value.Span.SequenceEqual(identity);

    private async Task<ConsumerReader> OpenAsync(EventStoreEntry? position, long revision)
    {
        consumer.Progress.StoreRevision = revision;
        if (position is not { } stored)
        {
            return await RegisterAsync(revision);
        }

        _stored = _definition.Decode(stored);
        (_storedAt, CreatedAt) = (stored.ModRevision, stored.CreateRevision);
        consumer.Progress.Opened(_storedAt);
        return new ConsumerReader(this, _stored);
    }

    private async Task<ConsumerReader> RegisterAsync(long revision)
    {
        var first = _definition.IncludeExisting
            ? new ConsumerPosition(revision + 1, ListFrom: ConsumerReader.BeforeReset)
            : new ConsumerPosition(await FindOldestAsync());
        CreatedAt = await EnqueueAsync(new EventStoreWrite(), first);
        consumer.Progress.Opened(CreatedAt);
        return new ConsumerReader(this, first);
    }

    private Task<long> FindOldestAsync() => _definition.RepeatAsync(() => _definition.Store.FindOldestAsync(_definition.Keys, Ended), Ended);

    private Task<bool> IsCompactedAsync(long revision) =>
        _definition.RepeatAsync(() => _definition.Store.IsCompactedAsync(_definition.Keys, revision, Ended), Ended);

    private Task<long> EnqueueAsync(EventStoreWrite write, ConsumerPosition position)
    {
        using var locked = _gate.EnterScope();
        var commit = MoveAsync(_commit, write, position);
        _commit = commit;
        return commit;
    }

    private async Task<long> MoveAsync(Task previous, EventStoreWrite write, ConsumerPosition position)
    {
        await previous.ConfigureAwait(WithoutException);
        Ended.ThrowIfCancellationRequested();
        var keys = _definition.Keys;
        write.Values.Add((keys.Owner, identity));
        write.Conditions.Add((keys.Position, _storedAt));
        write.Puts.Add((keys.Position, position.Encode(_definition.Range)));
        if (await _definition.RepeatAsync(() => _definition.Store.CommitAsync(write), Ended) is not { } revision)
        {
            End();
            throw new OperationCanceledException(Ended);
        }

        (_stored, _storedAt) = (position, revision);
        return revision;
    }

    /// <summary>Compares the store with this run's state each second. An idle run commits nothing, so it would not notice a change itself.</summary>
    private async Task PollAsync()
    {
        var nextWarning = ConsumerProgress.StuckAfter;
        try
        {
            while (await CheckAsync())
            {
                var waited = consumer.Progress.WithoutCommit;
                if (waited >= nextWarning)
                {
                    _definition.Warn(consumer.StuckReport);
                    nextWarning = 2 * waited;
                }

                nextWarning = waited < ConsumerProgress.StuckAfter ? ConsumerProgress.StuckAfter : nextWarning;
            }
        }
        finally
        {
            End();                                             // after a failure, the next run meets the same one and reports it
        }
    }

    private async Task<bool> CheckAsync()
    {
        await _definition.Store.PauseAsync(Consumer.PollInterval, Ended);
        var keys = _definition.Keys;
        var commit = Volatile.Read(ref _commit);
        var wasIdle = commit.IsCompleted;
        var (found, revision) = await GetAsync(keys.Owner, keys.Position, keys.Quiet);
        consumer.Progress.StoreRevision = revision;
        if (!IsOwn(found[0]))
        {
            return false;
        }

        if (!wasIdle || commit != Volatile.Read(ref _commit))
        {
            return true;
        }

        if (found[1]?.ModRevision != _storedAt)
        {
            return false;
        }

        await SaveIfCompactedAsync(QuietRevisions.TryDecode(found[2], CreatedAt));
        return true;
    }

    /// <summary>Stores the reader's position if the stored one has become useless: etcd and a full store compact without a record of quiet revisions.</summary>
    private async Task SaveIfCompactedAsync(QuietRevisions? quiet)
    {
        var usable = quiet?.Skip(_stored.Next) ?? _stored.Next;
        if (_reader.QuietUpTo <= usable || !await IsCompactedAsync(usable) || await FindOldestAsync() <= usable)
        {
            return;
        }

        Task save;
        lock (_gate)
        {
            var next = _reader.QuietUpTo;
            save = HasUncommitted || next <= _stored.Next ? Task.CompletedTask : EnqueueAsync(new EventStoreWrite(), new ConsumerPosition(next));
        }

        await save.ConfigureAwait(WithoutException);           // a full store refuses it, and the next check tries again
    }
}
