using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>Bounds the large reads between their start and the last byte of their response, so that they end one after the other.</summary>
/// <remarks>
/// A slow client must not hold up the others. So a read gives its room up, and continues without it, once the processors have been idle beside it for a while,
/// or when it has taken far longer than its work. While the processors stay idle and no read ends, the window also doubles: many clients may be stalled.
/// </remarks>
/// <param name="slots">The number of very large reads that run at once. Smaller ones take a part of a slot.</param>
internal sealed class ReadWindow(int slots, TimeProvider clock) : IWindow
{
    /// <summary>The time for which a read keeps its room at least, as a multiple of its weight.</summary>
    private const int MaxSlowdown = 32;

    private static readonly TimeSpan _maxIdle = TimeSpan.FromMilliseconds(60), _leastHold = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<Slot> _running = [];
    private long _usedTicks, _extraTicks;
    private MonotonicTime _extraUntil;

    /// <summary>The weight of a whole slot: a response of 4 MB.</summary>
    public static TimeSpan SlotWeight { get; } = TimeSpan.FromMilliseconds(16);

    /// <inheritdoc/>
    public Action? Freed { private get; set; }

    /// <inheritdoc/>
    public long Requests => 0;

    /// <summary>The number of reads that have room.</summary>
    public int Count => _running.Count;

    /// <inheritdoc/>
    public bool HasRoom(bool isLarge) => Volatile.Read(ref _usedTicks) < (slots * SlotWeight.Ticks) + Volatile.Read(ref _extraTicks);

    /// <summary>Takes room for a read.</summary>
    /// <param name="weight">Its work; <see cref="SlotWeight"/> if its size is not known yet.</param>
    /// <param name="ended">Called when the slot is disposed.</param>
    public Slot Enter(TimeSpan weight, Action? ended = null)
    {
        var slot = new Slot(this, MonotonicTime.Now(clock), ended) { Weight = weight };
        using var locked = _gate.EnterScope();
        Volatile.Write(ref _extraTicks, slot.Started < _extraUntil ? _extraTicks : 0);
        _running.Add(slot);
        Interlocked.Add(ref _usedTicks, slot.RoomTicks);
        return slot;
    }

    /// <inheritdoc/>
    public Shortage Check(MonotonicTime now, TimeSpan elapsed, bool isCpuBusy)
    {
        using var locked = _gate.EnterScope();
        foreach (var slot in _running)
        {
            slot.Idle += isCpuBusy ? TimeSpan.Zero : elapsed;
            var held = now.Since(slot.Started);
            if (slot.Idle >= _maxIdle)
            {
                Remove(slot);
                Interlocked.Add(ref _extraTicks, slot.RoomTicks);
                _extraUntil = now.Plus(_leastHold);
            }
            else if (held > _leastHold && held > MaxSlowdown * slot.Weight)
            {
                Remove(slot);
            }
        }

        return isCpuBusy ? Shortage.Cpu : Shortage.Network;
    }

    private void Remove(Slot slot)
    {
        if (_running.Remove(slot))
        {
            Interlocked.Add(ref _usedTicks, -slot.RoomTicks);
        }
    }

    private void Resize(Slot slot, TimeSpan weight)
    {
        lock (_gate)
        {
            var before = slot.RoomTicks;
            slot.Weight = weight;
            Interlocked.Add(ref _usedTicks, _running.Contains(slot) ? slot.RoomTicks - before : 0);
        }

        Freed?.Invoke();
    }

    private void Leave(Slot slot)
    {
        lock (_gate)
        {
            Remove(slot);
            Volatile.Write(ref _extraTicks, _extraTicks > SlotWeight.Ticks ? _extraTicks / 2 : 0);
        }

        Freed?.Invoke();
    }

    /// <summary>The room of one read. Dispose it when the response is sent, or will not be.</summary>
    internal sealed class Slot(ReadWindow window, MonotonicTime started, Action? ended) : IDisposable
    {
        private Action? _ended = ended;

        public MonotonicTime Started => started;

        public TimeSpan Weight { get; set; }

        /// <summary>The time for which the processors were idle while other reads waited for it.</summary>
        public TimeSpan Idle { get; set; }

        public long RoomTicks => Math.Min(Weight.Ticks, SlotWeight.Ticks);

        /// <summary>Sets the work of sending the response.</summary>
        public void Resize(TimeSpan weight) => window.Resize(this, weight);

        /// <inheritdoc/>
        public void Dispose()
        {
            Interlocked.Exchange(ref _ended, null)?.Invoke();
            window.Leave(this);
        }
    }
}
