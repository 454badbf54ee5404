using Kv.Actors.Model;
using Kv.Gateway.Platform;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Hosting;

/// <summary>Runs the <see cref="MemoryMeter"/> of a process that is only a member. It has its own thread, because the pool may be busy.</summary>
internal sealed class ProcessMemory : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    private readonly ControlGroup? _group = ControlGroup.OpenIfLimited();
    private readonly ManualResetEvent _disposed = new(initialState: false);
    private readonly Thread _thread;
    private GCMemoryInfo _last = GC.GetGCMemoryInfo();
    private (long Number, long LiveBytes) _full;

    public ProcessMemory(MemoryAccount account, MemoryBudget budget, TimeProvider clock)
    {
        var meter = new MemoryMeter(account, budget, Read, FullCollection.Begin, TrimNative, clock);
        _thread = new Thread(() => Run(meter)) { IsBackground = true, Name = "kv-memory-meter" };
        _thread.Start();
    }

    public void Dispose()
    {
        _disposed.Set();
        _thread.Join();
        _disposed.Dispose();
        _group?.Dispose();
    }

    private static void TrimNative()
    {
        if (OperatingSystem.IsLinux())
        {
            Libc.TrimMalloc();
        }
    }

    private MemoryReading Read()
    {
        var groupBytes = _group?.ReadUsedBytes() ?? 0;
        if (GC.CollectionCount(0) != _last.Index)              // asking allocates, and an idle member should not
        {
            _last = GC.GetGCMemoryInfo();
            _full = FullCollection.FindLast();
        }

        var heapBytes = Math.Max(_last.TotalCommittedBytes, GC.GetTotalMemory(forceFullCollection: false) + _last.FragmentedBytes);
        return new MemoryReading(_full.Number, _full.LiveBytes, _last.HeapSizeBytes - _last.FragmentedBytes, Math.Max(0, groupBytes - heapBytes));
    }

    private void Run(MemoryMeter meter)
    {
        while (!_disposed.WaitOne(_interval))
        {
            meter.Measure();
        }
    }
}
