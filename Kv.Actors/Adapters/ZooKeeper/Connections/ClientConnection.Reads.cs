using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <content>The requests that this member answers from its own state.</content>
internal sealed partial class ClientConnection
{
    /// <summary>Answers a read: at once, or in its turn if there are tenants.</summary>
    private ValueTask AnswerAsync(ClientRequest request)
    {
        if (NeedsTurn(request))
        {
            return AnswerInTurnAsync(request);
        }

        Answer(request);
        return ValueTask.CompletedTask;
    }

    /// <summary>Answers getEphemerals. The keys of a lease may be ahead of the dispatcher, which must first notify of their deletions.</summary>
    private async Task ListEphemeralsAsync(ClientRequest request)
    {
        var keys = _services.Store.Node.Leases.Keys.KeysOf(new LeaseId(Session!.Id));
        await _services.Dispatcher.WaitAsync(_services.Store.Node.Status.CommitIndex).WaitAsync(_services.Store.Stopping).ConfigureAwait(false);
        Answer(request, keys);
    }

    /// <summary>Appends the notifications up to the current state, and the reply from that state.</summary>
    /// <param name="leaseKeys">For getEphemerals, the keys of the session's lease.</param>
    private void Answer(ClientRequest request, IReadOnlyList<byte[]>? leaseKeys = null)
    {
        var (body, type, start) = (request.Body, request.Type, -1);
        TreeView? tree = null;
        ZooError error;
        try
        {
            var reads = NodeRead.ReadAll(type, ref body);
            lock (_services.Dispatcher.Gate)
            {
                tree = _services.Dispatcher.Tree;
                error = ChangeWatches(type, body, reads, tree);
                TakeNotifications(upTo: long.MaxValue);
            }

            start = _output.BeginReply(request.Xid, tree.Zxid);
            error = error == ZooError.None ? WriteBody(type, body, reads, tree, leaseKeys ?? []) : error;
        }
        catch (InvalidDataException)
        {
            error = ZooError.Marshalling;
        }

        if (error == ZooError.QuotaExceeded && Account is null)                // the account reports its own refusals
        {
            _services.Store.Node.Refusals.Report(WatchTable.Limit, ZooKeeperSettings.MaxWatchBytesKey, Requester.Name);
        }

        if (error == ZooError.None)
        {
            _output.EndFrame(start);
        }
        else if (error == ZooError.QuotaExceeded && type is OpCode.SetWatches or OpCode.SetWatches2)
        {
            Drop("there is no memory for the client's watches (kv.zookeeper.max-watch-bytes)");            // clients ignore an error reply to setWatches
        }
        else if (start >= 0)
        {
            _output.Truncate(start);
            _output.WriteReply(request.Xid, tree!.Zxid, error);
        }
        else
        {
            WriteError(request.Xid, error);
        }

        Replied(request);
    }

    private void WriteError(int xid, ZooError error)
    {
        lock (_services.Dispatcher.Gate)
        {
            TakeNotifications(upTo: long.MaxValue);
            _output.WriteReply(xid, _services.Dispatcher.Tree.Zxid, error);
        }
    }

    /// <summary>Sets or removes the request's watches. The caller holds the dispatcher's gate.</summary>
    private ZooError ChangeWatches(OpCode type, JuteReader body, ReadOnlySpan<NodeRead> reads, TreeView tree)
    {
        var watches = new WatchRequests(tree, _services.Dispatcher.Watches, this);
        foreach (var read in reads)
        {
            if (read.SetsWatch && !watches.TrySet(read, new ReadRequests(tree, Identities, Access, _output).Find(read, out _)))
            {
                return ZooError.QuotaExceeded;
            }
        }

        return type switch
        {
            OpCode.AddWatch => watches.Add(body),
            OpCode.CheckWatches or OpCode.RemoveWatches => watches.Check(body, removes: type == OpCode.RemoveWatches),
            OpCode.SetWatches or OpCode.SetWatches2 => watches.Restore(body, hasPersistent: type == OpCode.SetWatches2),
            _ => ZooError.None,
        };
    }

    private ZooError WriteBody(OpCode type, JuteReader body, ReadOnlySpan<NodeRead> reads, TreeView tree, IReadOnlyList<byte[]> leaseKeys)
    {
        var reader = new ReadRequests(tree, Identities, Access, _output);
        switch (type)
        {
            case OpCode.MultiRead:
                return reader.EstimateBytes(reads) > ReadRequests.MaxMultiReadBytes ? ZooError.Marshalling : reader.WriteMulti(reads);
            case var _ when reads is [var read]:
                return reader.Write(read);
            case OpCode.GetEphemerals:
                return reader.WriteEphemerals(Session!.Id, leaseKeys, body.ReadNullableString());
            case OpCode.Reconfig:
                return ZooError.ReconfigDisabled;
            case OpCode.Check:
                return ZooError.Unimplemented;                 // only a multi can contain it
            case OpCode.WhoAmI:
                reader.WriteIdentities();
                break;
            case OpCode.Sync:
                _output.WriteString(body.ReadNullableString());
                break;
            case OpCode.AddWatch:
                _output.WriteInt(0);                           // Curator reconnects forever if this is missing
                break;
        }

        return ZooError.None;
    }
}
