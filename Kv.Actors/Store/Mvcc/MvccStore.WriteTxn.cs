using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

public sealed partial class MvccStore
{
    /// <summary>
    /// A write transaction on the store, which makes at most one main revision. Reads see its own writes. It cannot be rolled back:
    /// check first, then write.
    /// </summary>
    /// <remarks>The store hands out the same object each time; keep nothing of it after <see cref="End"/>.</remarks>
    public sealed class WriteTxn : IKvReader
    {
        private readonly MvccStore _store;
        private long _begin;
        private int _changes;

        internal WriteTxn(MvccStore store) => _store = store;

        internal bool IsOpen { get; private set; }

        /// <summary>Number of changes made so far.</summary>
        public int Changes => _changes;

        /// <inheritdoc/>
        public long CurrentRevision => _changes > 0 ? _begin + 1 : _begin;

        /// <inheritdoc/>
        public long CompactRevision => _store._compact;

        SkippedRevisions IKvReader.Skipped => _store._skipped;

        /// <summary>Main revision that this transaction's writes get.</summary>
        public long WriteRevision => _begin + 1;

        /// <inheritdoc/>
        public KeyVersion? Get(ReadOnlySpan<byte> key) =>
            KeyTree.Find(_store._tree.Root, key) is { } slot && KeySlot.Newest(slot) is { IsTombstone: false } newest ? newest : null;

        /// <inheritdoc/>
        public Outcome<RangeResult> Range(in RangeQuery query) => _store._skipped.Contains(query.Revision)
            ? KvError.Compacted
            : RangeReader.Read(_store._tree.Root, CurrentRevision, _store._compact, query, _store._history.View);

        /// <inheritdoc/>
        public KeyVersion? Find(KeyRange range, Func<KeyVersion, bool> test) => RangeReader.Find(_store._tree.Root, range, test);

        /// <inheritdoc/>
        public long CountReads(in RangeQuery query) => RangeReader.CountReads(_store._tree.Root, CurrentRevision, _store._compact, query);

        /// <summary>Sets a key. O(log n).</summary>
        /// <param name="key">Kept if the key is new; not copied.</param>
        /// <param name="value">Copied, unless it is large and fills its array. It must not be modified afterwards.</param>
        /// <param name="lease">Attached to this version; none for no lease.</param>
        /// <returns>The live version this one replaces, or null.</returns>
        public KeyVersion? Put(byte[] key, ReadOnlyMemory<byte> value, LeaseId lease)
        {
            ArgumentNullException.ThrowIfNull(key);
            RequireOpen();
            return _store.Put(key, _store.Keep(value), new Revision(_begin + 1, _changes++), lease);
        }

        /// <summary>Puts a live key with the value that it has. Both versions share the value's bytes, because the request has paid for none.</summary>
        internal void PutAgain(KeyVersion newest, LeaseId lease)
        {
            RequireOpen();

            // The read finds damage before another version depends on the value. If the member continues, both versions fail their checksum.
            _ = newest.TryReadValue(out _);
            var (holder, offset) = newest.Place;
            _store.Put(newest.Key, new ValuePlace(holder, offset, newest.ValueLength, newest.Checksum), new Revision(_begin + 1, _changes++), lease);
        }

        /// <summary>Deletes every live key of a range in key order. O(log n) for each.</summary>
        /// <returns>The deleted versions.</returns>
        public RangeResult DeleteRange(KeyRange range)
        {
            RequireOpen();
            var deleted = Range(new RangeQuery(range)).Value
                ?? throw new InvalidOperationException($"newest state unreadable at revision {CurrentRevision}");
            _store._fresh.EnsureCapacity(_store._fresh.Count + deleted.Kvs.Length);
            foreach (var victim in deleted.Kvs)
            {
                _store.Delete(victim.Key, new Revision(_begin + 1, _changes++));
            }

            return deleted;
        }

        /// <summary>Deletes one key without building a range's result, and returns its live version; null if there is none. O(log n).</summary>
        internal KeyVersion? Delete(ReadOnlySpan<byte> key)
        {
            RequireOpen();
            var victim = Get(key);
            if (victim is not null)
            {
                _store.Delete(victim.Key, new Revision(_begin + 1, _changes++));
            }

            return victim;
        }

        /// <summary>Ends the transaction and returns the store's revision: one more than before if anything changed.</summary>
        public long End()
        {
            RequireOpen();
            IsOpen = false;
            return _store._current = CurrentRevision;
        }

        internal void Begin(long current)
        {
            if (IsOpen)
            {
                throw new InvalidOperationException($"a transaction is open at revision {_begin}");
            }

            IsOpen = true;
            _begin = current;
            _changes = 0;
        }

        private void RequireOpen()
        {
            if (!IsOpen)
            {
                throw new InvalidOperationException("no transaction is open");
            }
        }
    }
}
