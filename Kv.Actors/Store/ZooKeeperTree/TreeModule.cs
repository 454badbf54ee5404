using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>Applies the log entries of ZooKeeper's API: see <see cref="TreeEntries"/> and <see cref="TreeImport"/>.</summary>
/// <remarks>
/// The rules run in the state machine, and not as conditional transactions, for two reasons. Every creation changes its parent, so concurrent creations
/// would conflict. And the end of a session must update the parents of its ephemeral nodes in the revision that deletes them.
/// </remarks>
internal sealed class TreeModule : IStateModule
{
    public const uint ModuleId = 1;

    /// <inheritdoc/>
    public uint Id => ModuleId;

    /// <inheritdoc/>
    public KeyRange Keys => TreeKeys.All;

    /// <inheritdoc/>
    public byte[] MarkerKey => TreeKeys.State;

    /// <summary>Runs work in a transaction of the store, which is ended also if a damaged record interrupts the work.</summary>
    public static T InTxn<T>(IModuleHost host, Func<MvccStore.WriteTxn, T> work)
    {
        var txn = host.BeginTxn();
        try
        {
            return work(txn);
        }
        finally
        {
            txn.End();
        }
    }

    /// <inheritdoc/>
    public object Apply(IModuleHost host, ReadOnlyMemory<byte> command)
    {
        try
        {
            var entry = new JuteReader(command);
            return (TreeStep)entry.ReadByte() switch
            {
                TreeStep.Open => InTxn(host, txn => Open(host, txn, entry)),
                TreeStep.Resume => InTxn(host, txn => Resume(host, txn, entry)),
                TreeStep.Writes => Write(host, entry),
                TreeStep.Close => Close(host, entry),
                TreeStep.Sweep => InTxn(host, txn => Sweep(host, txn, entry)),
                TreeStep.BeginImport => TreeImport.Begin(host, entry),
                TreeStep.ImportNodes => InTxn(host, txn => TreeImport.Add(host, txn, entry)),
                TreeStep.FinishImport => InTxn(host, txn => TreeImport.Finish(host, txn, entry)),
                TreeStep.AbandonImport => InTxn(host, txn => TreeImport.Abandon(host, txn)),
                _ => new TreeResponse(TreeRefusal.Damaged),
            };
        }
        catch (InvalidDataException)
        {
            return new TreeResponse(TreeRefusal.Damaged);      // the same on every member, because it depends only on the entry and the keys
        }
    }

    /// <inheritdoc/>
    public LeaseId? LeaseChangedBy(ReadOnlyMemory<byte> command)
    {
        var entry = new JuteReader(command);
        var startsOrEndsSession = command.Length > sizeof(long) && (TreeStep)entry.ReadByte() is TreeStep.Open or TreeStep.Close;
        return startsOrEndsSession ? new LeaseId(entry.ReadLong()) : null;
    }

    /// <inheritdoc/>
    public void OnRevoke(IModuleHost host, MvccStore.WriteTxn txn, IReadOnlyList<byte[]> keys) => new SessionEnd(host, txn).Apply(keys);

    private static TreeResponse Open(IModuleHost host, MvccStore.WriteTxn txn, JuteReader entry)
    {
        var (id, lastZxid, hash, timeout, ttlSeconds) = (entry.ReadLong(), entry.ReadLong(), entry.Take(entry.ReadInt()), entry.ReadInt(), entry.ReadLong());
        var refusal = CheckConnect(txn, lastZxid);
        if (refusal != TreeRefusal.None)
        {
            return new TreeResponse(refusal);
        }

        var treeState = TreeState.ReadOrCreate(host, txn);
        if (treeState is null)
        {
            return new TreeResponse(TreeRefusal.PrefixInUse);
        }

        var isGranted = host.Grant(new LeaseId(id), ttlSeconds);
        if (!isGranted)
        {
            return new TreeResponse(TreeRefusal.IdInUse);
        }

        var session = new SessionRecord(id, timeout, Connection: 1, host.LineageId, hash);
        session.Write(host, txn);
        return new TreeResponse { Session = session };
    }

    private static TreeResponse Resume(IModuleHost host, MvccStore.WriteTxn txn, JuteReader entry)
    {
        var (id, lastZxid, hash) = (entry.ReadLong(), entry.ReadLong(), entry.Take(entry.ReadInt()));
        if (CheckConnect(txn, lastZxid) is var refusal and not TreeRefusal.None)
        {
            return new TreeResponse(refusal);
        }

        var session = host.IsInherited(new LeaseId(id)) ? null : SessionRecord.Read(txn, id);
        if (session is null || session.Lineage != host.LineageId || !session.PasswordHash.Span.SequenceEqual(hash.Span))
        {
            return new TreeResponse(TreeRefusal.SessionExpired);
        }

        session = session with { Connection = session.Connection + 1, PasswordHash = hash };
        session.Write(host, txn);
        host.Emit(new TreeEvent.SessionMoved(id, session.Connection));
        return new TreeResponse { Session = session };
    }

    private static TreeRefusal CheckConnect(MvccStore.WriteTxn txn, long lastZxid) => TreeState.Read(txn).GetValueOrDefault() switch
    {
        { Import: not 0 } => TreeRefusal.Importing,
        var state when lastZxid > txn.CurrentRevision + state.ZxidOffset => TreeRefusal.ClientIsAhead,
        _ => TreeRefusal.None,
    };

    /// <summary>Checks that an entry comes from its session's newest connection. An entry that a client has given up on may be committed late.</summary>
    private static (TreeRefusal Refusal, TreeState State) CheckConnection(IModuleHost host, long session, long connection) => InTxn(host, txn =>
    {
        var refusal = SessionRecord.Read(txn, session) switch
        {
            null => TreeRefusal.SessionExpired,
            { } record when record.Connection == connection => TreeRefusal.None,
            _ => TreeRefusal.SessionMoved,
        };
        return (refusal, TreeState.Read(txn).GetValueOrDefault());
    });

    private static TreeResponse Write(IModuleHost host, JuteReader entry)
    {
        var session = entry.ReadLong();
        var (refusal, state) = CheckConnection(host, session, entry.ReadLong());
        if (refusal != TreeRefusal.None)
        {
            return new TreeResponse(refusal);
        }

        var time = entry.ReadLong();
        var rules = new WriteRules(session, Identities.Read(ref entry), time, host.HasNoSpace);
        var results = new List<WriteResult>();
        while (!entry.IsAtEnd)
        {
            results.Add(Write(host, state, rules, new JuteReader(entry.Take(entry.ReadInt()))));
        }

        return new TreeResponse { Writes = results };
    }

    private static WriteResult Write(IModuleHost host, TreeState state, in WriteRules rules, JuteReader request)
    {
        var (xid, type) = (request.ReadInt(), (OpCode)request.ReadInt());
        var (txn, error, failed) = (host.BeginTxn(), ZooError.None, -1);
        IReadOnlyList<WriteOperation>? operations = null;
        try
        {
            operations = WriteOperation.ReadAll(type, ref request);
            var tree = new TreeTxn(host, txn, state);
            for (var i = 0; i < operations.Count && error == ZooError.None; i++)
            {
                error = rules.Execute(tree, operations[i]);
                failed = error == ZooError.None ? -1 : i;
            }

            if (error == ZooError.None)
            {
                tree.Commit();
            }
        }
        catch (InvalidDataException)
        {
            error = operations is null ? ZooError.Marshalling : ZooError.SystemError;
        }

        var (hasChanged, revision) = (txn.Changes > 0, txn.End());
        return new WriteResult(xid, type, operations ?? [], error, failed, revision + state.ZxidOffset, hasChanged ? revision : 0);
    }

    private static TreeResponse Close(IModuleHost host, JuteReader entry)
    {
        var session = entry.ReadLong();
        var (refusal, state) = CheckConnection(host, session, entry.ReadLong());
        if (refusal != TreeRefusal.None)
        {
            return new TreeResponse(refusal);
        }

        host.Revoke(new LeaseId(session));
        return new TreeResponse { Zxid = InTxn(host, static txn => txn.CurrentRevision) + state.ZxidOffset };
    }

    private static TreeResponse Sweep(IModuleHost host, MvccStore.WriteTxn txn, JuteReader entry)
    {
        var (time, paths) = (entry.ReadLong(), entry.ReadStrings());
        if (TreeState.Read(txn) is not { Import: 0 } state)
        {
            return new TreeResponse(TreeRefusal.Importing);
        }

        var tree = new TreeTxn(host, txn, state);
        paths.ForEach(path => DeleteIfDue(tree, path, time));
        tree.Commit();
        return new TreeResponse();
    }

    /// <summary>Deletes a node if it is due. A damaged node is skipped, so that it does not keep the others from being deleted.</summary>
    private static bool DeleteIfDue(TreeTxn tree, string path, long time)
    {
        try
        {
            if (tree.Find(path) is not { } node || !node.IsDue(time))
            {
                return false;
            }

            tree.Delete(path, node);
            return true;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}
