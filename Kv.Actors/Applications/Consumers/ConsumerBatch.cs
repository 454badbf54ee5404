using System.Text;

namespace Kv.Actors.Consumers;

/// <summary>Passes the changes of a run to the handler, one at a time, and commits their writes together. Not thread-safe.</summary>
/// <remarks>
/// A run's first commit has one change, and each further one up to twice as many. So a change that the store refuses is soon alone and can be named, and a
/// key that others write often cannot fail every commit.
/// </remarks>
internal sealed class ConsumerBatch(ConsumerRun run)
{
    /// <summary>The operations that the owner and the position need.</summary>
    private const int ReservedOperations = 2;
    private const int MaxKeyText = 200;

    /// <summary>Limits the work of a slow handler that is repeated after a crash.</summary>
    private static readonly TimeSpan _maxUncommittedTime = TimeSpan.FromMilliseconds(250);

    private readonly ConsumerDefinition _definition = run.Definition;
    private WriteSet _writes = new();
    private ConsumedChange? _last;
    private int _count;
    private int _maxCount = 1;
    private long _began;

    /// <summary>Handles the next change. It does nothing after the run has ended, because the next run delivers the change again.</summary>
    /// <exception cref="ConsumerException">The handler has thrown, or the store refuses its writes. All earlier changes are committed.</exception>
    public async Task HandleAsync(ConsumedChange change, Func<ChangeContext, Task> handler)
    {
        if (!run.IsActive)
        {
            run.End();
            return;
        }

        var clock = _definition.Store.Clock;
        var began = clock.GetTimestamp();
        if (await CallAsync(change, handler) is not { } writes)
        {
            return;
        }

        if (!HasRoomFor(writes) && await CommitAsync() is { } revision)
        {
            writes.Committed(revision);
        }

        _began = _count == 0 ? began : _began;
        _writes.Add(writes);
        _last = change;
        _count++;
        if (_count >= _maxCount || _writes.HasRanges || clock.GetElapsedTime(_began) >= _maxUncommittedTime)
        {
            await CommitAsync();
        }
    }

    /// <summary>Commits the changes that are handled.</summary>
    /// <returns>The revision; null if there was no change, or the run has ended.</returns>
    public async Task<long?> CommitAsync()
    {
        var (writes, count) = (_writes, _count);
        if (count == 0)
        {
            return null;
        }

        _writes = new WriteSet();
        _count = 0;
        _maxCount = Math.Min(2 * _maxCount, IConsumerStore.MaxChanges);
        try
        {
            return await run.CommitAsync(writes.ToWrite(), _last!);
        }
        catch (Exception failure) when (count == 1 && failure is not OperationCanceledException)
        {
            run.End();
            throw new ConsumerException($"{_definition.Subject} cannot commit its writes for {Describe(_last!.Change)}: {failure.Message}", failure);
        }
        catch (Exception)                                      // catch all: the next run finds the change whose writes are refused
        {
            run.End();
            return null;
        }
    }

    private static string Describe(KeyChange change)
    {
        var text = Encoding.UTF8.GetString(change.Key.Span[..Math.Min(change.Key.Length, MaxKeyText)]);
        var key = string.Concat(text.Select(static letter => char.IsControl(letter) ? '?' : letter));
        return change.Kind switch
        {
            ChangeKind.Reset => "the beginning of a listing",
            ChangeKind.Listed => $"the listed key {key}",
            _ => $"the change of {key} at revision {change.Revision}",
        };
    }

    /// <returns>Null if the run has ended meanwhile.</returns>
    private async Task<WriteSet?> CallAsync(ConsumedChange change, Func<ChangeContext, Task> handler)
    {
        var context = new ChangeContext(run, _writes);
        try
        {
            if (change.Number != (_last?.Number ?? 0) + 1)
            {
                throw new InvalidOperationException(
                    "The stream has dropped, repeated or reordered a change before KvSink.Commit. Pass on every change in order, and filter in the handler.");
            }

            await handler(context);
            return context.Close();
        }
        catch (Exception) when (run.Ended.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception failure)                              // catch all: the handler is the application's code
        {
            context.Close();
            await CommitAsync();
            throw new ConsumerException($"{_definition.Subject} fails at {Describe(change.Change)}: {failure.Message}", failure);
        }
    }

    private bool HasRoomFor(WriteSet writes)
    {
        var limits = _definition.Store.Limits;
        return _writes.Operations + writes.Operations + ReservedOperations <= limits.Operations && _writes.Bytes + writes.Bytes <= limits.Bytes;
    }
}
