using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Consul;

/// <summary>Plans changes of Consul's keys in one state: each operation sees those before it. <see cref="Build"/> gives one transaction that makes them all, on condition that what they saw is still so.</summary>
/// <remarks>
/// Every change writes the value, also one of flags or of the lock, so that a key's indexes are the store's revisions of that one key.
/// A key whose last holder's session has ended is <see cref="Unsettled"/>: <see cref="LockKeeper"/> comes first.
/// </remarks>
/// <param name="state">The state, and the caller's rights.</param>
internal sealed class KvTxn(ConsulState state)
{
    private readonly SortedDictionary<byte[], Draft> _drafts = new(Comparer<byte[]>.Create(static (one, other) => one.AsSpan().SequenceCompareTo(other)));
    private readonly List<byte[]> _deletedTrees = [];
    private readonly List<Compare> _conditions = [];

    /// <summary>Keys that have to be settled before anything is planned with them.</summary>
    public List<byte[]> Unsettled { get; } = [];

    /// <summary>Reads a key.</summary>
    public KvEntry? Get(byte[] name)
    {
        CheckRead(name);
        var draft = Load(name);
        draft.IsObserved = true;
        return draft.Now;
    }

    /// <summary>Lists the keys that begin with a text, as far as the caller may read them.</summary>
    public List<KvEntry> List(byte[] prefix)
    {
        var range = KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix));
        _conditions.Add(new Compare
        {
            Key = Wrap(range.Key),
            RangeEnd = Wrap(range.End!),
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Less,
            ModRevision = state.Kv.CurrentRevision + 1,        // nothing new; that the others are still there is a condition of each
        });
        foreach (var stored in KvEntry.List(state.Kv, prefix))
        {
            Load(stored.Name).IsObserved = true;
        }

        return [.. _drafts.Values.Where(draft => draft.Now is not null && draft.Name.AsSpan().StartsWith(prefix) && CanRead(draft.Name)).Select(static draft => draft.Now!)];
    }

    /// <summary>Sets a key, which keeps its holder.</summary>
    public KvEntry Set(byte[] name, ReadOnlyMemory<byte> value, ulong flags)
    {
        CheckWrite(name);
        var draft = Load(name);
        return draft.Now is { } now
            ? Write(draft, value, now.Session.Length > 0 ? now.Meta with { Flags = flags, LockIndex = 0 } : new KvMeta(flags), now.Session)
            : Write(draft, value, new KvMeta(flags), "");
    }

    /// <summary>Sets a key if its index is still this one, or creates it if that is 0. Null if it is not.</summary>
    public KvEntry? SetIf(byte[] name, ReadOnlyMemory<byte> value, ulong flags, ulong index)
    {
        CheckWrite(name);
        var draft = Load(name);
        draft.IsObserved = true;
        return (draft.Now is null ? index == 0 : index != 0 && (ulong)draft.Now.ModifyIndex == index) ? Set(name, value, flags) : null;
    }

    /// <summary>Deletes a key.</summary>
    public void Delete(byte[] name)
    {
        CheckWrite(name);
        Load(name).Now = null;
    }

    /// <summary>Deletes a key if its index is still this one. True also if there is none.</summary>
    public bool DeleteIf(byte[] name, ulong index)
    {
        CheckWrite(name);
        var draft = Load(name);
        draft.IsObserved = true;
        // What this transaction has written has no index yet (0), so no caller can name it.
        if (draft.Now is not null && (index == 0 || (ulong)draft.Now.ModifyIndex != index))
        {
            return false;
        }

        draft.Now = null;
        return true;
    }

    /// <summary>Deletes all keys that begin with a text.</summary>
    public void DeleteTree(byte[] prefix)
    {
        var range = KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix));
        if (!state.Access.CanWrite(range.Key, range.End))
        {
            throw ConsulRefusal.PermissionDenied();
        }

        foreach (var meta in state.Kv.Range(new Actors.Mvcc.RangeQuery(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Meta, prefix)))).Value!.Kvs)
        {
            Load(ConsulKeys.NameIn(ConsulKeys.Meta, meta.Key).ToArray());      // one of them may be unsettled
        }

        _deletedTrees.Add(prefix);
        foreach (var draft in _drafts.Values.Where(draft => draft.Name.AsSpan().StartsWith(prefix)))
        {
            (draft.Now, draft.IsInDeletedTree) = (null, true);
        }
    }

    /// <summary>Whether nobody may acquire a key yet, because the session that held it has ended only now.</summary>
    public bool IsDelayed(byte[] name) => state.Kv.Get(ConsulKeys.In(ConsulKeys.Delay, name)) is not null;

    /// <summary>Sets a key and has a session hold it. Null if another one does, or nobody may yet.</summary>
    /// <exception cref="ConsulRefusal">There is no such session.</exception>
    public KvEntry? Acquire(byte[] name, ReadOnlyMemory<byte> value, ulong flags, string session)
    {
        CheckWrite(name);
        var holder = session.Length == 0 ? throw ConsulRefusal.Error("missing session")
            : Session.Find(state.Kv, session) ?? throw ConsulRefusal.Error($"invalid session \"{session}\"");
        var draft = Load(name);
        draft.IsObserved = true;
        _conditions.Add(Unchanged(holder.Stored!.Key, holder.Stored));
        _conditions.Add(Unchanged(ConsulKeys.In(ConsulKeys.Delay, name), null));
        if (IsDelayed(name) || (draft.Now is { Session.Length: > 0 } held && held.Session != session))
        {
            return null;
        }

        var index = (draft.Now?.Meta.LockIndex ?? 0) + (draft.Now?.Session == session ? 0UL : 1);
        draft.Lease = holder.Lease;
        return Write(draft, value, new KvMeta(flags, index, session, holder.LockDelay, holder.Behavior == Session.Deletes), session);
    }

    /// <summary>Sets a key and has a session release it. Null if it does not hold it.</summary>
    public KvEntry? Release(byte[] name, ReadOnlyMemory<byte> value, ulong flags, string session)
    {
        CheckWrite(name);
        if (session.Length == 0)
        {
            throw ConsulRefusal.Error("missing session");
        }

        var draft = Load(name);
        draft.IsObserved = true;
        return draft.Now is { } now && now.Session == session ? Write(draft, value, new KvMeta(flags, now.Meta.LockIndex), "") : null;
    }

    /// <summary>Creates the transaction; null if nothing changes.</summary>
    public TxnRequest? Build()
    {
        var txn = new TxnRequest();
        foreach (var prefix in _deletedTrees)
        {
            if (state.Kv.Count(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))) > 0)
            {
                foreach (var place in (byte[][])[ConsulKeys.Kv, ConsulKeys.Meta, ConsulKeys.Lock])
                {
                    var range = KeyRange.Prefix(ConsulKeys.In(place, prefix));
                    txn.Success.Add(new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Wrap(range.Key), RangeEnd = Wrap(range.End!) } });
                }
            }
        }

        foreach (var draft in _drafts.Values)
        {
            AddTo(txn, draft);
        }

        if (txn.Success.Count == 0)
        {
            return null;
        }

        txn.Compare.Add(_conditions);
        foreach (var draft in _drafts.Values)
        {
            txn.Compare.Add(Unchanged(ConsulKeys.In(ConsulKeys.Meta, draft.Name), draft.Meta));
            if (draft.IsObserved)
            {
                txn.Compare.Add(Unchanged(ConsulKeys.In(ConsulKeys.Kv, draft.Name), draft.Value));
                txn.Compare.Add(Unchanged(ConsulKeys.In(ConsulKeys.Lock, draft.Name), draft.Lock));
            }
        }

        return txn;
    }

    /// <summary>A condition that a key is still as it was; null is that it is not there.</summary>
    public static Compare Unchanged(byte[] key, KeyVersion? version) =>
        new() { Key = Wrap(key), Target = Compare.Types.CompareTarget.Mod, ModRevision = version?.ModRevision ?? 0 };

    /// <summary>A message's bytes that share an array which nobody changes.</summary>
    public static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    /// <summary>Puts a key.</summary>
    public static RequestOp Put(byte[] key, ReadOnlyMemory<byte> value, LeaseId lease = default) =>
        new() { RequestPut = new PutRequest { Key = Wrap(key), Value = Wrap(value), Lease = lease.Value } };

    /// <summary>Deletes a key.</summary>
    public static RequestOp Remove(byte[] key) => new() { RequestDeleteRange = new DeleteRangeRequest { Key = Wrap(key) } };

    private static void AddTo(TxnRequest txn, Draft draft)
    {
        var (isGone, now) = (draft.IsInDeletedTree, draft.Now);
        var (value, meta, holder) = (ConsulKeys.In(ConsulKeys.Kv, draft.Name), ConsulKeys.In(ConsulKeys.Meta, draft.Name), ConsulKeys.In(ConsulKeys.Lock, draft.Name));
        if (now is null)
        {
            AddIf(!isGone && draft.Value is not null, () => Remove(value));
            AddIf(!isGone && draft.Meta is not null, () => Remove(meta));
            AddIf(!isGone && draft.Lock is not null, () => Remove(holder));
            return;
        }

        if (now.ModifyIndex != 0)
        {
            return;                                            // only read
        }

        var isNew = now.CreateIndex == 0;                      // deleted by an operation before, perhaps: what was beside it is not the new key's
        AddIf(isNew && !isGone && draft.Value is not null, () => Remove(value));
        txn.Success.Add(Put(value, now.Fresh, now.Meta.IsDeleted && now.Session.Length > 0 ? draft.Lease : default));
        AddIf(now.Meta != KvMeta.None && (isNew || now.Meta != draft.Before?.Meta), () => Put(meta, now.Meta.ToJson()));
        AddIf(now.Meta == KvMeta.None && !isGone && draft.Meta is not null, () => Remove(meta));
        AddIf(now.Session.Length > 0 && (isNew || now.Session != draft.Before?.Session), () => Put(holder, System.Text.Encoding.UTF8.GetBytes(now.Session), draft.Lease));
        AddIf(now.Session.Length == 0 && !isGone && draft.Lock is not null, () => Remove(holder));

        void AddIf(bool condition, Func<RequestOp> operation)
        {
            if (condition)
            {
                txn.Success.Add(operation());
            }
        }
    }

    private static KvEntry Write(Draft draft, ReadOnlyMemory<byte> value, KvMeta meta, string session)
    {
        if (draft.Now is { } now && now.Meta == meta && now.Session == session && now.HasValue(value.Span))
        {
            draft.IsObserved = true;
            return now;                                        // as in Consul: no change, no new index
        }

        return draft.Now = new KvEntry(draft.Name, null, value, meta, session, draft.Now?.CreateIndex ?? 0, 0);
    }

    private Draft Load(byte[] name)
    {
        if (_drafts.TryGetValue(name, out var draft))
        {
            return draft;
        }

        var (value, meta) = (state.Kv.Get(ConsulKeys.In(ConsulKeys.Kv, name)), state.Kv.Get(ConsulKeys.In(ConsulKeys.Meta, name)));
        var holder = state.Kv.Get(ConsulKeys.In(ConsulKeys.Lock, name));
        if (holder is null && KvMeta.Read(meta?.ReadValue()).Session.Length > 0)
        {
            Unsettled.Add(name);
        }

        var before = value is null ? null : KvEntry.Of(state.Kv, value, meta);
        _drafts[name] = draft = new Draft(name, value, meta, holder, before) { Lease = holder?.Lease ?? default };
        if (_deletedTrees.Exists(prefix => name.AsSpan().StartsWith(prefix)))
        {
            (draft.Now, draft.IsInDeletedTree) = (null, true);
        }

        return draft;
    }

    private bool CanRead(byte[] name) => state.Access.IsUnlimited || state.Access.CanRead(ConsulKeys.In(ConsulKeys.Kv, name));

    private void CheckRead(byte[] name)
    {
        if (!CanRead(name))
        {
            throw ConsulRefusal.PermissionDenied();
        }
    }

    private void CheckWrite(byte[] name)
    {
        if (!state.Access.IsUnlimited && !state.Access.CanWrite(ConsulKeys.In(ConsulKeys.Kv, name)))
        {
            throw ConsulRefusal.PermissionDenied();
        }
    }

    /// <summary>A key, as it is stored and as the operations so far leave it.</summary>
    private sealed class Draft(byte[] name, KeyVersion? value, KeyVersion? meta, KeyVersion? holder, KvEntry? before)
    {
        public byte[] Name => name;

        public KeyVersion? Value => value;

        public KeyVersion? Meta => meta;

        public KeyVersion? Lock => holder;

        public KvEntry? Before { get; } = before;

        public KvEntry? Now { get; set; } = before;

        /// <summary>The lease of the session that holds it.</summary>
        public LeaseId Lease { get; set; }

        /// <summary>Whether an operation depended on the value or the holder.</summary>
        public bool IsObserved { get; set; }

        public bool IsInDeletedTree { get; set; }
    }
}
