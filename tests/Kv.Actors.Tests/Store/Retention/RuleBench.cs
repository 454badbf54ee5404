using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.Retention;
using Kv.Actors.State;
using Kv.Actors.Tests.Tenants;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Retention;

/// <summary>A store whose leader runs the <see cref="HistoryRule"/> after each write, and once a virtual second.</summary>
internal sealed class RuleBench
{
    public static readonly HistoryRetention Auto = new(RetentionKind.Auto);

    private readonly HistoryRetention _retention;

    public RuleBench(HistoryRetention retention, long memoryBytes = 1L << 40, long quotaBytes = 0)
    {
        _retention = retention;
        Capacity = new StoreCapacity(new KeyMemoryLimit(memoryBytes, Owner: null), quotaBytes);
        Claims = new HistoryClaims(retention, maxClaim: TimeSpan.FromHours(1));
        Rule = new HistoryRule(Claims);
    }

    public TenantMachine Store { get; } = new();

    public StoreCapacity Capacity { get; set; }

    public HistoryClaims Claims { get; private set; }

    public HistoryRule Rule { get; private set; }

    public MonotonicTime Now { get; private set; }

    public List<DueCompaction> Compactions { get; } = [];

    public long Revision => Store.Root.Kv.CurrentRevision;

    public long Compacted => Store.Root.Kv.CompactRevision;

    public long MemoryPercent => 100 * Capacity.KeyMemory.UsedBy(Store.Root.Kv.Stats) / Capacity.KeyMemory.Bytes;

    public long QuotaPercent => 100 * Store.Root.Kv.Stats.SizeBytesWithoutEvents / Capacity.QuotaBytes;

    public static HistoryRetention Promise(TimeSpan period) => new(RetentionKind.Promise, period);

    public static void Repeat(int count, Action<int> action) => Enumerable.Range(0, count).ToList().ForEach(action);

    public void Apply(InternalRaftRequest request)
    {
        Assert.Equal(KvError.None, Store.Apply(request));
        Check();
    }

    public void Write(string key, int bytes = 1) => Apply(Put(key, new string('v', bytes)));

    /// <summary>Writes once in each period.</summary>
    public void WriteEach(TimeSpan period, int times, string key = "hot", int bytes = 1) => Repeat(times, _ =>
    {
        Write(key, bytes);
        Pass(period);
    });

    public void Wait(int seconds) => Repeat(seconds, _ => Pass(TimeSpan.FromSeconds(1)));

    public void Pass(TimeSpan time)
    {
        Now = Now.Plus(time);
        Check();
    }

    /// <summary>Continues from a checkpoint, without the times of revisions.</summary>
    public void Restart()
    {
        Store.Restart();
        Claims = new HistoryClaims(_retention, maxClaim: TimeSpan.FromHours(1));
        Rule = new HistoryRule(Claims);
    }

    private void Check()
    {
        Claims.Samples.Add(Now, Revision);
        while (Rule.Decide(Store.Root, Capacity, Now) is { } due)
        {
            Compactions.Add(due);
            if (QuietRecords.Before(Store.Root.Kv, Store.Root.Auth, due.Revision) is { } records)
            {
                Store.Apply(new InternalRaftRequest { Txn = records });
            }

            Assert.Equal(KvError.None, Store.Apply(Compact(due.Revision)));
            Store.Machine.Store.CompactStep(int.MaxValue);
            Store.Apply(Delete("absent"));                     // publishes the state
        }
    }
}
