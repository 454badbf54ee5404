using Kv.Actors.Mvcc;

namespace Kv.Actors.Snapshots;

/// <summary>Limits the memory that clients' snapshots keep from being freed, by evicting the oldest. Thread-safe.</summary>
/// <remarks>
/// A snapshot shares its state with the store, and costs memory only for what the store has freed since. That is estimated by how much the store has shrunk.
/// Snapshots may use the room that the store's keys leave, a further quarter of their limit, and as much as the store for values.
/// </remarks>
internal sealed class RetainedStates
{
    private const int ExtraPart = 4;

    private readonly Lock _gate = new();
    private readonly List<State> _states = [];                 // the oldest first
    private long _valueLimit;

    /// <summary>The memory that only these states keep.</summary>
    public long Bytes { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Called when a snapshot has ended, on its thread.</summary>
    public Action? Released { get; set; }

    /// <summary>Counts a state until the result is disposed or evicted.</summary>
    public State Add(in MvccStats stats)
    {
        var state = new State(this, stats);
        lock (_gate)
        {
            _states.Add(state);
        }

        return state;
    }

    /// <summary>Accounts for a change of the store, and evicts the states that no longer fit.</summary>
    /// <param name="before">The store's sizes before the change.</param>
    /// <param name="after">Its sizes after the change; zero if the whole store was replaced.</param>
    /// <param name="keyLimit">The store's limit for the memory of keys.</param>
    /// <param name="valueLimit">The store's limit for the memory of values.</param>
    public void Changed(in MvccStats before, in MvccStats after, long keyLimit, long valueLimit)
    {
        lock (_gate)
        {
            var retained = 0L;
            foreach (var state in _states)
            {
                state.AddFreed(before, after);
                retained += state.Bytes(valueLimit);
            }

            var unusedKeyBytes = Math.Max(0, keyLimit - after.KeyMemoryBytes);
            var room = (double)unusedKeyBytes + (keyLimit / ExtraPart) + valueLimit;       // the limits may be long.MaxValue
            while (retained > room)
            {
                var oldest = _states[0];
                _states.RemoveAt(0);
                retained -= oldest.Bytes(valueLimit);
                oldest.Evict();
            }

            Bytes = retained;
            _valueLimit = valueLimit;
        }
    }

    /// <summary>The state of one snapshot.</summary>
    internal sealed class State(RetainedStates all, MvccStats stats) : IDisposable
    {
        private long _freedKeyBytes;
        private long _freedRecordBytes;
        private bool _isEvicted;
        private Action? _release;

        /// <summary>Sets the action that drops the references to the state. It runs at once if the state is already evicted, and must not block.</summary>
        public void OnEvicted(Action release)
        {
            lock (all._gate)
            {
                _release = release;
                if (_isEvicted)
                {
                    release();
                }
            }
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            lock (all._gate)
            {
                all.Bytes -= all._states.Remove(this) ? Bytes(all._valueLimit) : 0;
            }

            all.Released?.Invoke();
        }

        internal void AddFreed(in MvccStats before, in MvccStats after)
        {
            _freedKeyBytes += Math.Max(0, before.KeyMemoryBytes - after.KeyMemoryBytes);
            _freedRecordBytes += Math.Max(0, before.RecordBytes - after.RecordBytes);
        }

        internal long Bytes(long valueLimit)
        {
            var keyBytes = Math.Min(_freedKeyBytes, stats.KeyMemoryBytes);
            var recordBytes = Math.Min(_freedRecordBytes, stats.RecordBytes);
            return keyBytes + Math.Min(recordBytes, valueLimit);
        }

        internal void Evict()
        {
            _isEvicted = true;
            _release?.Invoke();
        }
    }
}
