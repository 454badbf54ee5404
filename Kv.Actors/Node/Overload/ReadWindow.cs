using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>Bounds the large reads between their start and the last byte of their response, so that they end one after the other.</summary>
/// <remarks>
/// A slow client must not hold up the others. So a read gives its room up, and continues without it, once the processors have been idle beside it for a while,
/// or when it has taken far longer than its work. While the processors stay idle and no read ends, the window also doubles: many clients may be stalled.
/// </remarks>
/// <param name="slots">The number of very large reads that run at once. Smaller ones take a part of a slot.</param>
/// <param name="memory">While it is short, only one read builds its response, and <see cref="LeastSlots"/> send theirs, however idle they are.</param>
internal sealed class ReadWindow(int slots, TimeProvider clock, MemoryAccount? memory = null) : IWindow
{
    /// <summary>The time for which a read keeps its room at least, as a multiple of its weight.</summary>
    private const int MaxSlowdown = 32;

    private static readonly TimeSpan _maxIdle = TimeSpan.FromMilliseconds(60), _leastHold = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<Slot> _running = [];
    private long _usedTicks, _extraTicks, _scanBytes;
    private MonotonicTime _extraUntil;

    /// <summary>The weight of a whole slot: a response of 4 MB.</summary>
    public static TimeSpan SlotWeight { get; } = TimeSpan.FromMilliseconds(16);

    /// <inheritdoc/>
    public Action? Freed { private get; set; }

    /// <inheritdoc/>
    public long Requests => 0;

    /// <summary>The number of reads that have room.</summary>
    public int Count => _running.Count;

    public int LeastSlots { get; init; } = 1;

    private bool HasMemory => memory?.HasRoomForReads ?? true;

    /// <inheritdoc/>
    public bool HasRoom(bool isLarge) => HasMemory ? HasSlot(slots) : Volatile.Read(ref _scanBytes) == 0 && HasSlot(LeastSlots);

    /// <summary>Like <see cref="Enter"/>, but null without room. Many threads may have seen the same room.</summary>
    public Slot? TryEnter(TimeSpan weight, long scanBytes)
    {
        using var locked = _gate.EnterScope();
        return HasRoom(isLarge: true) ? Enter(weight, scanBytes: scanBytes) : null;
    }

    /// <summary>Takes room for a read.</summary>
    /// <param name="weight">Its work; <see cref="SlotWeight"/> if its size is not known yet.</param>
    /// <param name="ended">Called when the slot is disposed.</param>
    /// <param name="scanBytes">The memory that it takes until <see cref="Slot.EndScan"/>.</param>
    public Slot Enter(TimeSpan weight, Action? ended = null, long scanBytes = 0)
    {
        var slot = new Slot(this, MonotonicTime.Now(clock), ended, scanBytes) { Weight = weight };
        AddScanBytes(scanBytes);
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
        var couldRunMore = !isCpuBusy && HasMemory;
        foreach (var slot in _running)
        {
            slot.Idle += couldRunMore ? elapsed : TimeSpan.Zero;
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

    private bool HasSlot(int count) => Volatile.Read(ref _usedTicks) < (count * SlotWeight.Ticks) + Volatile.Read(ref _extraTicks);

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

    private void AddScanBytes(long bytes)
    {
        Interlocked.Add(ref _scanBytes, bytes);
        memory?.AddScanBytes(bytes);
        if (bytes < 0)
        {
            Freed?.Invoke();
        }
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
    internal sealed class Slot(ReadWindow window, MonotonicTime started, Action? ended, long scanBytes) : IDisposable
    {
        private Action? _ended = ended;
        private long _scanBytes = scanBytes;

        public MonotonicTime Started => started;

        public TimeSpan Weight { get; set; }

        /// <summary>The time for which the processors were idle while other reads waited for it.</summary>
        public TimeSpan Idle { get; set; }

        public long RoomTicks => Math.Min(Weight.Ticks, SlotWeight.Ticks);

        /// <summary>Sets the work of sending the response.</summary>
        public void Resize(TimeSpan weight) => window.Resize(this, weight);

        /// <summary>Releases the memory of the read, whose response is built. The transport charges that.</summary>
        public void EndScan() => window.AddScanBytes(-Interlocked.Exchange(ref _scanBytes, 0));

        /// <inheritdoc/>
        public void Dispose()
        {
            EndScan();
            Interlocked.Exchange(ref _ended, null)?.Invoke();
            window.Leave(this);
        }
    }
}
