using System.Text;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using static Kv.Actors.Adapters.Consul.Keys.TxnParts;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Plans changes of Consul's keys in one view. Each operation sees the effects of the earlier ones.</summary>
/// <remarks>
/// <see cref="Build"/> returns one store transaction, whose conditions cover everything that the operations read. A change of the flags or of the lock
/// also rewrites the value, so the indexes of an entry are the revisions of a single store key. <see cref="ConsulOperation"/> checks permissions.
/// </remarks>
internal sealed class ConsulTxn(StoreView view)
{
    private readonly SortedDictionary<byte[], Draft> _drafts = new(Comparer<byte[]>.Create(static (one, other) => one.AsSpan().SequenceCompareTo(other)));
    private readonly List<byte[]> _deletedTrees = [];
    private readonly List<Compare> _conditions = [];

    /// <summary>The keys read so far whose lock has expired. Those locks must be released first, and the plan made again.</summary>
    public List<byte[]> ExpiredLocks { get; } = [];

    /// <summary>Whether the caller may read a key.</summary>
    public bool CanRead(byte[] name) => view.Access.IsUnlimited || view.Access.CanRead(ConsulKeys.In(ConsulKeys.Kv, name));

    /// <summary>Whether the caller may write a key.</summary>
    public bool CanWrite(byte[] name) => view.Access.IsUnlimited || view.Access.CanWrite(ConsulKeys.In(ConsulKeys.Kv, name));

    /// <summary>Whether the caller may write every key under a prefix.</summary>
    public bool CanWriteTree(byte[] prefix) => KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix)) is var range && view.Access.CanWrite(range.Key, range.End);

    /// <summary>Whether the caller may lock keys with a session. An unknown session is reported when the operation runs.</summary>
    public bool CanUseSession(string id) => view.Access.IsUnlimited || FindSession(id) is not { } session || SessionAccess.CanUse(view, session);

    /// <summary>Finds a session in the state that this transaction is planned in. A record without a lease is none, as its locks would never end.</summary>
    public Session? FindSession(string id) => Session.Find(view.Kv, id) is { Lease.IsNone: false } session ? session : null;

    /// <summary>Reads a key.</summary>
    public ConsulEntry? Get(byte[] name)
    {
        var draft = Load(name);
        draft.IsObserved = true;
        return draft.Now;
    }

    /// <summary>Lists the entries under a prefix that the caller may read.</summary>
    public List<ConsulEntry> List(byte[] prefix)
    {
        _conditions.AddRange(view.Access.ReadableIn(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))).Select(range => new Compare
        {
            Key = Wrap(range.Key),
            RangeEnd = Wrap(range.End!),
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Less,
            ModRevision = view.Kv.CurrentRevision + 1,        // no key was added; each listed key has its own condition
        }));
        foreach (var stored in ConsulEntry.ListReadable(view, prefix))
        {
            Load(ConsulKeys.NameIn(ConsulKeys.Kv, stored.Value.Key).ToArray()).IsObserved = true;
        }

        return [.. _drafts.Values.Where(draft => draft.Now is not null && draft.Name.AsSpan().StartsWith(prefix) && CanRead(draft.Name))
            .Select(static draft => draft.Now!)];
    }

    /// <summary>Counts the readable keys under a prefix as they were before this transaction.</summary>
    public long CountStored(byte[] prefix) => ConsulEntry.CountReadable(view, prefix);

    /// <summary>Sets a key. A locked key stays locked.</summary>
    public ConsulEntry Set(byte[] name, ReadOnlyMemory<byte> value, ulong flags)
    {
        var draft = Load(name);
        if (draft.Now is not { } now)
        {
            return Write(draft, value, new KvMeta(flags), "");
        }

        var meta = now.Session.Length > 0 ? now.Meta with { Flags = flags, LockIndex = 0 } : new KvMeta(flags);
        return Write(draft, value, meta, now.Session);
    }

    /// <summary>Sets a key if it has this modify index, where 0 means that it must not exist. Returns null otherwise.</summary>
    public ConsulEntry? SetIf(byte[] name, ReadOnlyMemory<byte> value, ulong flags, ulong index)
    {
        var draft = Load(name);
        draft.IsObserved = true;
        var matches = draft.Now is null ? index == 0 : index != 0 && (ulong)draft.Now.ModifyIndex == index;
        return matches ? Set(name, value, flags) : null;
    }

    public void Delete(byte[] name)
    {
        Load(name).Now = null;
    }

    /// <summary>Deletes a key if it has this modify index. Deleting a missing key succeeds.</summary>
    public bool DeleteIf(byte[] name, ulong index)
    {
        var draft = Load(name);
        draft.IsObserved = true;
        // An entry that this transaction has written has the index 0, which must not match.
        if (draft.Now is not null && (index == 0 || (ulong)draft.Now.ModifyIndex != index))
        {
            return false;
        }

        draft.Now = null;
        return true;
    }

    /// <summary>Deletes all keys under a prefix.</summary>
    public void DeleteTree(byte[] prefix)
    {
        foreach (var meta in view.Kv.Range(new RangeQuery(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Meta, prefix)))).Value!.Kvs)
        {
            if (KvMeta.Read(meta.ReadValue()).Session.Length > 0)
            {
                Load(ConsulKeys.NameIn(ConsulKeys.Meta, meta.Key).ToArray());  // finds expired locks
            }
        }

        _deletedTrees.Add(prefix);
        foreach (var draft in _drafts.Values.Where(draft => draft.Name.AsSpan().StartsWith(prefix)))
        {
            (draft.Now, draft.IsInDeletedTree) = (null, true);
        }
    }

    /// <summary>Whether a key is in its lock-delay.</summary>
    public bool IsDelayed(byte[] name) => view.Kv.Get(ConsulKeys.In(ConsulKeys.Delay, name)) is { Lease.IsNone: false };

    /// <summary>Sets a key and locks it for a session. Returns null if another session holds the lock, or during a lock-delay.</summary>
    public ConsulEntry? Acquire(byte[] name, ReadOnlyMemory<byte> value, ulong flags, Session holder)
    {
        var session = holder.Id;
        var draft = Load(name);
        draft.IsObserved = true;
        _conditions.Add(Unchanged(holder.Stored!.Key, holder.Stored));
        var delay = ConsulKeys.In(ConsulKeys.Delay, name);
        _conditions.Add(Unchanged(delay, view.Kv.Get(delay)));
        if (IsDelayed(name) || (draft.Now is { Session.Length: > 0 } held && held.Session != session))
        {
            return null;
        }

        // Clients use the index as a fencing token, so it must exceed those that were lost when the cluster went back in time.
        var earlier = draft.Now?.Meta.LockIndex ?? 0;
        var continuedAt = (ulong)view.Root.ContinuedAt;
        var index = draft.Now?.Session == session && earlier > continuedAt ? earlier : Math.Max(earlier, continuedAt) + 1;
        draft.Lease = holder.Lease;
        return Write(draft, value, new KvMeta(flags, index, session, holder.LockDelay, holder.Behavior == Session.Deletes), session);
    }

    /// <summary>Sets a key and releases its lock. Returns null if the session does not hold the lock.</summary>
    public ConsulEntry? Release(byte[] name, ReadOnlyMemory<byte> value, ulong flags, string session)
    {
        var draft = Load(name);
        draft.IsObserved = true;
        return draft.Now is { } now && now.Session == session ? Write(draft, value, new KvMeta(flags, now.Meta.LockIndex), "") : null;
    }

    /// <summary>Returns the store transaction, or null if nothing changes.</summary>
    /// <remarks>Deleting a key keeps the metadata of its expired lock, from which the lock-delay is started later.</remarks>
    public TxnRequest? Build()
    {
        var txn = new TxnRequest();
        foreach (var prefix in _deletedTrees)
        {
            if (view.Kv.Count(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))) > 0)
            {
                foreach (var range in RangesOfTree(prefix))
                {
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

    /// <summary>Enumerates the values and locks under a prefix, and the metadata between that of expired locks.</summary>
    private IEnumerable<KeyRange> RangesOfTree(byte[] prefix)
    {
        yield return KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix));
        var rest = KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Meta, prefix));
        foreach (var kept in _drafts.Values.Where(draft => draft.IsExpired && draft.Name.AsSpan().StartsWith(prefix)))
        {
            yield return new KeyRange(rest.Key, kept.Meta!.Key);
            rest = new KeyRange([.. kept.Meta.Key, 0], rest.End);
        }

        yield return rest;
        yield return KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Lock, prefix));
    }

    private static void AddTo(TxnRequest txn, Draft draft)
    {
        var (isGone, now) = (draft.IsInDeletedTree, draft.Now);
        var (value, meta, holder) =
            (ConsulKeys.In(ConsulKeys.Kv, draft.Name), ConsulKeys.In(ConsulKeys.Meta, draft.Name), ConsulKeys.In(ConsulKeys.Lock, draft.Name));
        if (now is null)
        {
            AddIf(!isGone && draft.Value is not null, () => Remove(value));
            AddIf(!isGone && draft is { Meta: not null, IsExpired: false }, () => Remove(meta));
            AddIf(!isGone && draft.Lock is not null, () => Remove(holder));
            return;
        }

        if (now.ModifyIndex != 0)
        {
            return;                                            // the entry was only read
        }

        var isNew = now.CreateIndex == 0;                      // an earlier operation may have deleted it, so the old metadata does not apply
        AddIf(isNew && !isGone && draft.Value is not null, () => Remove(value));
        txn.Success.Add(Put(value, now.Fresh, now.Meta.IsDeleted && now.Session.Length > 0 ? draft.Lease : default));
        AddIf(now.Meta != KvMeta.None && (isNew || now.Meta != draft.Before?.Meta), () => Put(meta, now.Meta.ToJson()));
        AddIf(now.Meta == KvMeta.None && !isGone && draft.Meta is not null, () => Remove(meta));
        AddIf(now.Session.Length > 0 && (isNew || now.Session != draft.Before?.Session), () => Put(holder, Encoding.UTF8.GetBytes(now.Session), draft.Lease));
        AddIf(now.Session.Length == 0 && !isGone && draft.Lock is not null, () => Remove(holder));

        void AddIf(bool condition, Func<RequestOp> operation)
        {
            if (condition)
            {
                txn.Success.Add(operation());
            }
        }
    }

    private static ConsulEntry Write(Draft draft, ReadOnlyMemory<byte> value, KvMeta meta, string session)
    {
        if (draft.Now is { } now && now.Meta == meta && now.Session == session && now.HasValue(value.Span))
        {
            draft.IsObserved = true;
            return now;                                        // as in Consul, an unchanged entry keeps its index
        }

        return draft.Now = new ConsulEntry(draft.Name, null, value, meta, session, draft.Now?.CreateIndex ?? 0, 0);
    }

    private Draft Load(byte[] name)
    {
        if (_drafts.TryGetValue(name, out var draft))
        {
            return draft;
        }

        var (value, meta) = (view.Kv.Get(ConsulKeys.In(ConsulKeys.Kv, name)), view.Kv.Get(ConsulKeys.In(ConsulKeys.Meta, name)));
        var holder = view.Kv.Get(ConsulKeys.In(ConsulKeys.Lock, name));
        var isExpired = holder is null && KvMeta.Read(meta?.ReadValue()).Session.Length > 0;
        if (isExpired)
        {
            ExpiredLocks.Add(name);
        }

        var before = value is null ? null : ConsulEntry.Of(view.Kv, value, meta);
        _drafts[name] = draft = new Draft(name, value, meta, holder, before) { Lease = holder?.Lease ?? default, IsExpired = isExpired };
        if (_deletedTrees.Exists(prefix => name.AsSpan().StartsWith(prefix)))
        {
            (draft.Now, draft.IsInDeletedTree) = (null, true);
        }

        return draft;
    }

    /// <summary>The stored state of a key, and its state after the operations so far.</summary>
    private sealed class Draft(byte[] name, KeyVersion? value, KeyVersion? meta, KeyVersion? holder, ConsulEntry? before)
    {
        public byte[] Name => name;

        public KeyVersion? Value => value;

        public KeyVersion? Meta => meta;

        public KeyVersion? Lock => holder;

        public ConsulEntry? Before { get; } = before;

        public ConsulEntry? Now { get; set; } = before;

        /// <summary>The lease of the session that holds the lock.</summary>
        public LeaseId Lease { get; set; }

        /// <summary>Whether an operation depends on the value or on the lock, so that the transaction needs conditions for them.</summary>
        public bool IsObserved { get; set; }

        public bool IsInDeletedTree { get; set; }

        /// <summary>Whether the key's lock has expired and is not released yet.</summary>
        public bool IsExpired { get; init; }
    }
}
