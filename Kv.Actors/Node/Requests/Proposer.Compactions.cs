using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Retention;
using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Requests;

/// <content>Stores the consumers' <see cref="QuietRecords"/> before a compaction. Without consumers, a compaction is proposed at once.</content>
internal sealed partial class Proposer
{
    /// <summary>Only a compaction through another member makes an attempt fail.</summary>
    private const int MaxRecordAttempts = 3;

    private Task _preparing = Task.CompletedTask;

    public required PublishedState Published { get; init; }

    public required BackgroundExecutor Executor { get; init; }

    /// <summary>Whether a request must wait for <see cref="PrepareCompactionAsync"/>.</summary>
    public bool NeedsPreparation(InternalRaftRequest request) => request.Compaction is not null && StoredConsumer.MayExistIn(Published.Current.Kv);

    /// <summary>Stores the records. Calls take turns, because each may read many keys.</summary>
    /// <returns>None, or why the compaction should be tried again later. A full store refuses the records, and is compacted without them.</returns>
    public Task<KvError> PrepareCompactionAsync(long revision)
    {
        lock (_gate)
        {
            var preparing = StoreRecordsAsync(_preparing, revision);
            _preparing = preparing;
            return preparing;
        }
    }

    private async Task<KvError> StoreRecordsAsync(Task previous, long revision)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        for (var attempt = 0; attempt < MaxRecordAttempts; attempt++)
        {
            var root = Published.Current;
            var txn = await Executor.Run("quiet revisions", () => QuietRecords.Before(root.Kv, root.Auth, revision), CancellationToken.None)
                .ConfigureAwait(false);
            if (txn is null)
            {
                break;
            }

            var stored = await ProposeOwnAsync<TxnResponse>(new InternalRaftRequest { Txn = txn }).ConfigureAwait(false);
            if (stored.Error is KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost or KvError.LeaderChanged
                or KvError.DeadlineExceeded or KvError.NoLeader or KvError.ProposalDropped or KvError.RequestTooManyRequests)
            {
                return stored.Error;
            }

            if (!stored.Ok || stored.Value.Succeeded)
            {
                break;
            }
        }

        return KvError.None;
    }

    private async Task<Outcome<TResponse>> ProposeCompactionAsync<TResponse>(InternalRaftRequest request, ulong term)
        where TResponse : class
    {
        var error = await PrepareCompactionAsync(request.Compaction.Revision).ConfigureAwait(false);
        return error == KvError.None ? await ProposeAsync<TResponse>(request, new RequestHeader { Internal = true }, term).ConfigureAwait(false) : error;
    }
}
