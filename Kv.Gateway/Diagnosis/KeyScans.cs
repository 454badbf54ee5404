using Kv.Actors.Mvcc;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Diagnosis;

/// <summary>Runs one <see cref="KeyScan"/> at a time, and reuses it while the store stays about the same. Thread-safe.</summary>
internal sealed class KeyScans(TimeProvider clock)
{
    private const string Pending = "still being counted; ask again in a moment";
    private const double NotableChange = 0.1;
    private const int SmallStoreRecords = 20_000;

    private static readonly TimeSpan _lifetime = TimeSpan.FromMinutes(5), _longestWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Task<LargestKeys>? _scan;
    private long _started;
    private long _compacted;
    private MvccStats _scanned;

    public async Task<LargestKeys> FindAsync(MvccRoot store)
    {
        try
        {
            return await Start(store).WaitAsync(_longestWait, clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return new LargestKeys(Pending, Pending, Pending, Pending, Pending);
        }
    }

    private static bool Differ(long before, long now) => Math.Abs(now - before) > NotableChange * before;

    private Task<LargestKeys> Start(MvccRoot store)
    {
        lock (_gate)
        {
            var hasChanged = Differ(_scanned.Records, store.Stats.Records) || Differ(_scanned.RecordBytes, store.Stats.RecordBytes);
            var isCheap = store.Stats.Records < SmallStoreRecords;
            var isOutdated = isCheap || hasChanged || _compacted != store.CompactRevision || clock.GetElapsedTime(_started) > _lifetime;
            if (_scan is null or { IsFaulted: true } || (_scan.IsCompleted && isOutdated))
            {
                _started = clock.GetTimestamp();
                _scanned = store.Stats;
                _compacted = store.CompactRevision;
                _scan = LowPriorityWork.RunAsync(() => KeyScan.Run(store));
            }

            return _scan;
        }
    }
}
