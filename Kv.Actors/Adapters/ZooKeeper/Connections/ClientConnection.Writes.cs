using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <content>The requests that need the leader: writes and sync.</content>
internal sealed partial class ClientConnection
{
    /// <summary>Limits of the requests that share a log entry. A larger request has an entry of its own.</summary>
    private const int MaxBatchRequests = 256, MaxBatchBytes = 256 * 1024;

    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns a request's share of an entry. A multi counts 16 times, because each of its small operations may touch a large ACL.</summary>
    private static long CostOf(ClientRequest request) => (request.Frame.Length + sizeof(int)) * (request.Type == OpCode.Multi ? 16L : 1);

    /// <summary>Replicates a write together with those that directly follow it.</summary>
    private async Task WriteAsync(ClientRequest first)
    {
        List<ClientRequest> batch = [first];
        await SendAsync().ConfigureAwait(false);
        var room = Math.Min(MaxBatchBytes, _services.MaxRequestBytes) - CostOf(first);
        while (batch.Count < MaxBatchRequests
            && _requests.TryTake(room, static (next, room) => WriteOperation.IsWrite(next.Type) && CostOf(next) <= room, out var next))
        {
            batch.Add(next);
            room -= CostOf(next);
        }

        _room.Set();
        using var turn = await EnterBatchAsync(batch).ConfigureAwait(false);
        var refusals = IsClosed ? [] : Admit(batch, turn);
        for (var start = 0; start < batch.Count && !IsClosed;)
        {
            if (refusals[start] is { } refusal)
            {
                await ReplyRefusedAsync(batch[start++], refusal).ConfigureAwait(false);
                continue;
            }

            var nextRefused = refusals.FindIndex(start, static result => result is not null);
            var end = nextRefused < 0 ? batch.Count : nextRefused;
            await CommitAsync(batch[start..end]).ConfigureAwait(false);
            start = end;
        }
    }

    private async Task ReplyRefusedAsync(ClientRequest request, WriteResult refusal)
    {
        await _services.Log.WroteAsync(this, [request.Frame], [refusal]).ConfigureAwait(false);
        lock (_services.Dispatcher.Gate)
        {
            TakeNotifications(upTo: long.MaxValue);
            refusal = refusal with { Zxid = _services.Dispatcher.Tree.Zxid };
        }

        refusal.WriteReply(_output);
        Replied(request, isWrite: true);
    }

    /// <summary>Replicates admitted writes in one entry, and replies to them.</summary>
    private async Task CommitAsync(List<ClientRequest> batch)
    {
        var frames = batch.ConvertAll(static request => request.Frame);
        var time = _services.Store.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        var entry = TreeEntries.Writes(Session!, time, Identities, frames);
        Hold(entry.Module.Command.Length);                     // a copy of the frames
        var response = await ReplicateAsync(entry, operations: OperationsOf(batch)).ConfigureAwait(false);
        Hold(-entry.Module.Command.Length);
        await _services.Log.WroteAsync(this, frames, response?.Writes).ConfigureAwait(false);
        if (response?.Refusal != TreeRefusal.None)
        {
            DropIfRefused(response);
            return;
        }

        for (var i = 0; i < batch.Count; i++)
        {
            if (response.Writes[i].Error == ZooError.QuotaExceeded)
            {
                _services.Store.Gate.ReportAlarm(Requester);
            }

            TakeNotifications(upTo: response.Writes[i].Zxid);
            response.Writes[i].WriteReply(_output);
            Replied(batch[i], isWrite: true);
        }
    }

    /// <summary>Answers when this member shows every write that was acknowledged before the request.</summary>
    /// <remarks>Other reads use the local state. Clients assume that it is current after a sync, so a sync needs a read index, also on the leader.</remarks>
    private async Task SyncAsync(ClientRequest request)
    {
        await SendAsync().ConfigureAwait(false);
        _services.Metrics.PendingSyncs.Add(1);
        try
        {
            await AnswerWhenCurrentAsync(request).ConfigureAwait(false);
        }
        finally
        {
            _services.Metrics.PendingSyncs.Add(-1);
        }
    }

    private async Task AnswerWhenCurrentAsync(ClientRequest request)
    {
        while (!IsClosed)
        {
            var root = await _services.Store.Node.Reads.LinearizableAsync(_services.Store.Stopping).ConfigureAwait(false);
            if (root.Ok)
            {
                await _services.Dispatcher.WaitAsync(root.Value.AppliedIndex).ConfigureAwait(false);
                Answer(request);
                return;
            }

            if (root.Error is not (KvError.LeaderChanged or KvError.NoLeader))
            {
                Drop($"a sync has failed: {root.Error}");
                return;
            }

            await _services.Store.PauseAsync(_retryPause).ConfigureAwait(false);
        }
    }

    /// <summary>Replicates an entry, and waits until its events are dispatched.</summary>
    /// <returns>Null if it is unknown whether the entry was applied. The connection is then closed.</returns>
    private async Task<TreeResponse?> ReplicateAsync(InternalRaftRequest entry, LeaseId newSession = default, long operations = 1)
    {
        while (true)
        {
            var outcome = await _services.ProposeAsync(entry, Requester, newSession, operations).WaitAsync(_services.Store.Stopping).ConfigureAwait(false);
            if (outcome.Ok)
            {
                await _services.Dispatcher.WaitAsync().ConfigureAwait(false);
                return outcome.Value;
            }

            if (outcome.Error != KvError.RequestTooManyRequests || IsClosed)
            {
                Drop(outcome.Error == KvError.TooManyLeases ? TooManySessions : $"a request could not be replicated: {outcome.Error}");
                return null;
            }

            await _services.Store.PauseAsync(_retryPause).ConfigureAwait(false);       // it did not enter the log; reconnecting would add to the load
        }
    }

    private void DropIfRefused(TreeResponse? response)
    {
        var reason = response?.Refusal switch
        {
            TreeRefusal.ClientIsAhead => "the client has seen a later zxid than this cluster has; restart it if it was connected to another cluster",
            TreeRefusal.PrefixInUse => $"the tree cannot be created while other keys are under {TreeKeys.Prefix}: move or delete them",
            TreeRefusal.Importing => "an import is in progress or was interrupted (kvactors import-zookeeper)",
            TreeRefusal.Damaged => "the session's record is damaged",
            _ => null,
        };
        if (reason is null)
        {
            Close();
        }
        else
        {
            Drop(reason);
        }
    }
}
