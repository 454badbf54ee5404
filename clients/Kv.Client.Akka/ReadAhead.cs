using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Reads a sequence while its consumer is busy, up to a number of bytes, and passes on what has arrived meanwhile.</summary>
internal static class ReadAhead
{
    private const int MaxItems = 1000;

    /// <summary>The approximate memory of an item besides its bytes.</summary>
    private const int ItemBytes = 256;

    /// <summary>Merges the changes that wait, so that a reader which is behind needs fewer round trips. It ends after a reset.</summary>
    public static async IAsyncEnumerable<EventStoreChanges> MergeAsync(
        IAsyncEnumerable<EventStoreChanges> source, [EnumeratorCancellation] CancellationToken cancel)
    {
        var batches = BatchesAsync(
            source, static changes => changes.Puts.Sum(static put => (long)ItemBytes + put.Key.Length + put.Value.Length), Timeout.InfiniteTimeSpan, cancel);
        await foreach (var batch in batches.ConfigureAwait(false))
        {
            var complete = batch.TakeWhile(static changes => !changes.IsReset).ToList();
            if (complete.Count > 0)
            {
                yield return complete[^1] with { Puts = [.. complete.SelectMany(static changes => changes.Puts)] };
            }

            if (complete.Count < batch.Length)
            {
                yield return batch[complete.Count];
                yield break;
            }
        }
    }

    /// <summary>Returns batches of up to 1,000 items and about 4 MiB. A failure of the source comes after the items before it.</summary>
    /// <param name="idleTime">After this time without an item, it returns an empty batch.</param>
    public static async IAsyncEnumerable<T[]> BatchesAsync<T>(
        IAsyncEnumerable<T> source, Func<T, long> bytesOf, TimeSpan idleTime, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var items = Channel.CreateUnbounded<T>();
        var room = Channel.CreateBounded<bool>(1);
        var bytes = 0L;
        var reading = ReadAsync();
        try
        {
            while (await WaitAsync(items.Reader, idleTime, cancel).ConfigureAwait(false))
            {
                var batch = new List<T>();
                while (batch.Count < MaxItems && items.Reader.TryRead(out var item))
                {
                    batch.Add(item);
                }

                Interlocked.Add(ref bytes, -batch.Sum(SizeOf));
                room.Writer.TryWrite(true);
                yield return [.. batch];
            }

            await reading.ConfigureAwait(false);
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        long SizeOf(T item) => ItemBytes + bytesOf(item);

        async Task ReadAsync()
        {
            try
            {
                await foreach (var item in source.WithCancellation(ended.Token).ConfigureAwait(false))
                {
                    Interlocked.Add(ref bytes, SizeOf(item));
                    items.Writer.TryWrite(item);
                    while (Interlocked.Read(ref bytes) >= IEventStore.ReadBytes)
                    {
                        await room.Reader.ReadAsync(ended.Token).ConfigureAwait(false);
                    }
                }
            }
            finally
            {
                items.Writer.Complete();
            }
        }
    }

    /// <returns>False after the last item.</returns>
    private static async Task<bool> WaitAsync<T>(ChannelReader<T> items, TimeSpan longest, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(longest);
        try
        {
            return await items.WaitToReadAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return true;
        }
    }
}
