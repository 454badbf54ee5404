using System.Runtime.CompilerServices;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;
using Kv.Client.Watching;

namespace Kv.Client.Akka;

/// <summary>Produces the elements of a <see cref="KvSource"/>. It holds one page of a listing or one response of the watch at a time.</summary>
/// <remarks><code>
///   element                 offset
///   Reset                   7, listing
///   Put a, Put b            7, listing up to a;  7, listing up to b
///   Progress                7
///   Put b, Delete a         9, changes up to b;  9                     one transaction
/// </code></remarks>
internal sealed class OffsetWatch(KvConnection connection, KvRange range, KvSourceOptions options)
{
    private const int FirstPageEntries = 16;
    private const int LargestPageEntries = 1000;
    private const int PageBytes = BoundedReads.MaxBytes * 3 / 4;

    /// <summary>The position after the latest element; null when a new listing, or a watch of future changes, comes next.</summary>
    private KvOffset? _offset = options.From;

    /// <summary>Returns elements until it is cancelled.</summary>
    public async IAsyncEnumerable<KvSourceEvent> RunAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var lists = _offset is null ? options.IncludeExisting : _offset.Phase == OffsetPhase.Listing;
        while (true)
        {
            await foreach (var element in (lists ? ListAsync(cancellationToken) : FollowAsync(cancellationToken)).ConfigureAwait(false))
            {
                _offset = element.Offset;
                yield return element;
            }

            if (lists && _offset is { IsComplete: true })
            {
                lists = false;
                continue;
            }

            if (options.FailOnLostHistory)
            {
                throw new KvCompactedException(
                    $"The history of {range} after offset {_offset} is gone: it was compacted, or the store was restored or replaced. "
                        + $"Start again without an offset, with {nameof(KvSourceOptions)}.{nameof(KvSourceOptions.IncludeExisting)}.");
            }

            Telemetry.WatchResets.Add(1);
            connection.Log.WatchReset(range, _offset?.Revision ?? 0);
            (_offset, lists) = (null, true);
        }
    }

    /// <summary>Starts or continues a listing. It ends without its progress element if its revision is gone.</summary>
    private async IAsyncEnumerable<KvSourceEvent> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var limit = FirstPageEntries; ;)
        {
            var (cluster, revision, after) = (_offset?.Cluster ?? 0, _offset?.Revision ?? 0, _offset?.Key ?? default);
            var rest = after.Length == 0 || range.End.Length == 0 ? range : range.After(after);
            if (await ReadAsync(new KvReadOptions { Revision = revision, Limit = limit }.ToRequest(rest), cancellationToken).ConfigureAwait(false)
                is not { } page || (cluster != 0 && cluster != page.Header.ClusterId))
            {
                yield break;
            }

            cluster = page.Header.ClusterId;
            if (revision == 0)
            {
                revision = page.Header.Revision;
                yield return new KvSourceEvent(KvSourceEventKind.Reset, new KvOffset(cluster, revision, OffsetPhase.Listing));
            }

            foreach (var entry in page.Kvs.Select(static found => new KvEntry(found)).Where(entry => entry.Key > after))
            {
                yield return new KvSourceEvent(KvSourceEventKind.Put, new KvOffset(cluster, revision, OffsetPhase.Listing, entry.Key), entry);
            }

            if (!page.More)
            {
                yield return new KvSourceEvent(KvSourceEventKind.Progress, new KvOffset(cluster, revision));
                yield break;
            }

            // The server limits a page only by its number of entries, so the number follows the size of the entries so far.
            limit = Math.Clamp(PageBytes / page.Kvs.Max(static found => found.CalculateSize()), 1, Math.Min(4 * limit, LargestPageEntries));
        }
    }

    /// <summary>Reads a page, retrying until a member answers; null if the store does not have its revision.</summary>
    private async Task<RangeResponse?> ReadAsync(RangeRequest request, CancellationToken cancellationToken)
    {
        for (var failures = 1; ; failures++)
        {
            try
            {
                return await BoundedReads.ListAsync(connection, request, cancellationToken).ConfigureAwait(false);
            }
            catch (KvUnavailableException)
            {
                await connection.PauseAsync(failures, cancellationToken).ConfigureAwait(false);
            }
            catch (KvException gone) when (gone is KvCompactedException || gone.ServerMessage.Contains("future revision", StringComparison.Ordinal))
            {
                return null;
            }
        }
    }

    /// <summary>Follows the changes after the offset. It ends when their history is gone.</summary>
    private async IAsyncEnumerable<KvSourceEvent> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var position = _offset is null ? new WatchPosition(0) : new WatchPosition(_offset.Revision + (_offset.IsComplete ? 1 : 0), _offset.Cluster);
        var watcher = new Watcher(connection, range, new KvWatchOptions { IncludePrevious = options.IncludePrevious }, position);
        await foreach (var batch in watcher.FollowAsync(cancellationToken).ConfigureAwait(false))
        {
            if (batch.Count == 0)
            {
                if (_offset is { IsComplete: false })
                {
                    yield break;                                 // the store has passed the offset's transaction without reporting it
                }

                yield return new KvSourceEvent(KvSourceEventKind.Progress, new KvOffset(position.Cluster, batch.Revision));
            }

            if (FirstNew(batch) is not { } first)
            {
                yield break;
            }

            for (var i = first; i < batch.Count; i++)
            {
                var change = batch[i];
                var isLast = i + 1 == batch.Count || batch[i + 1].Revision != change.Revision;
                yield return new KvSourceEvent(
                    change.Kind == KvEventKind.Put ? KvSourceEventKind.Put : KvSourceEventKind.Delete,
                    isLast ? new KvOffset(position.Cluster, change.Revision) : new KvOffset(position.Cluster, change.Revision, OffsetPhase.Changes, change.Key),
                    change.Entry, change.Previous);
            }
        }
    }

    /// <summary>Skips the changes that an offset within a transaction has covered; null if the store has another transaction at that revision.</summary>
    private int? FirstNew(KvEventBatch batch)
    {
        if (batch.Count == 0 || _offset is not { IsComplete: false } within)
        {
            return 0;
        }

        for (var i = 0; i + 1 < batch.Count && batch[i + 1].Revision == within.Revision; i++)
        {
            if (batch[i].Key == within.Key)
            {
                return i + 1;
            }
        }

        return null;
    }
}
