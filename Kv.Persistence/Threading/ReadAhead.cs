using System.Collections.Concurrent;

namespace Kv.Persistence.Threading;

/// <summary>Reads a sequence on another thread while the consumer works on earlier items, which uses two cores instead of one.</summary>
/// <remarks>
/// <code>
///  reader   enumerates, in batches ──► at most a few ahead ──► caller
/// </code>
/// Only the reader enumerates the sequence. It has stopped by the time the caller's enumeration ends, for any reason, so the source may be closed then. Its
/// exceptions are rethrown to the caller at the same position. The caller's thread blocks on the reader, as it would have blocked on the disk.
/// </remarks>
internal static class ReadAhead
{
    private const int BatchItems = 512, BatchesAhead = 16;

    /// <summary>Returns the same items in the same order. Reading begins when the first is requested.</summary>
    /// <param name="sequence">Enumerated once.</param>
    /// <param name="start">Runs the reader; it may block.</param>
    public static IEnumerable<T> Enumerate<T>(IEnumerable<T> sequence, Func<Action, Task> start)
    {
        using var stop = new CancellationTokenSource();
        using var batches = new BlockingCollection<ArraySegment<T>>(BatchesAhead);
        var reading = start(() => Read(sequence, batches, stop.Token));
        try
        {
            foreach (var batch in batches.GetConsumingEnumerable())
            {
                foreach (var item in batch)
                {
                    yield return item;
                }
            }

            reading.GetAwaiter().GetResult();
        }
        finally
        {
            stop.Cancel();
            Task.WhenAny(reading).GetAwaiter().GetResult();
        }
    }

    private static void Read<T>(IEnumerable<T> sequence, BlockingCollection<ArraySegment<T>> batches, CancellationToken stop)
    {
        var (batch, count) = (new T[BatchItems], 0);
        try
        {
            foreach (var item in sequence)
            {
                batch[count++] = item;
                if (count < BatchItems)
                {
                    continue;
                }

                batches.Add(batch, stop);
                (batch, count) = (new T[BatchItems], 0);
            }
        }
        finally
        {
            batches.Add(new ArraySegment<T>(batch, 0, count), stop);           // also the items that came before a failure
            batches.CompleteAdding();
        }
    }
}
