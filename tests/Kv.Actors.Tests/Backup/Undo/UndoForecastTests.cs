using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tests.Tenants;
using Kv.Actors.Undo;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Undo;

/// <summary>Compares the forecast for undos of random histories with the charges of the store and the decisions of the gate.</summary>
public sealed class UndoForecastTests
{
    private static readonly string[] _prefixes = ["app/", "shop/", "shop/a-name-that-is-longer-than-the-least-length/", "consul/node/", "akka/snapshots/"];
    private static readonly int[] _valueLengths = [0, 1, 100, 130, 4096, 4097];
    private static readonly KvSettings _settings = KvSettings.Read(ReferenceConfig.Load());
    private static readonly KeyMemoryLimit _noLimit = new(long.MaxValue, Owner: null);

    [Fact]
    public void It_has_the_sizes_that_the_store_charges_also_after_a_compaction()
    {
        foreach (var seed in TestSeeds.Of(brief: 60, full: 5000))
        {
            var (store, to, batches) = CreateUndo(seed);
            var compactedTo = seed % 2 == 0 && to > store.Root.Kv.CompactRevision ? to : 0;
            var forecast = new UndoForecast(store.Root, _noLimit, compactedTo);
            CompactTo(store, compactedTo);
            foreach (var batch in batches)
            {
                forecast.Add(batch);
                Assert.Equal(KvError.None, store.Apply(RequestOf(batch)));
                Assert.Equal((seed, store.Root.Kv.Stats), (seed, forecast.Stats));
            }

            var (shop, space) = (store["shop"], store.Root.TenantSpace);
            Assert.All(forecast.Tenants, own => Assert.Equal((seed, space.BytesOf(shop), space.MemoryBytesOf(shop)), (seed, own.Bytes, own.MemoryBytes)));
        }
    }

    [Theory]
    [InlineData("memory")]
    [InlineData("quota")]
    [InlineData("events")]
    [InlineData("tenant")]
    public void An_undo_is_refused_exactly_if_it_would_reach_a_limit(string limit)
    {
        HashSet<bool> outcomes = [];
        foreach (var seed in TestSeeds.Of(brief: 20, full: 2000))
        {
            var (store, to, batches) = CreateUndo(seed);
            var least = LeastLimit(bytes => Check(store, Limit(store, limit, bytes), batches, to));
            var settings = Limit(store, limit, Math.Max(1, least - (seed % 2)));
            var fits = Check(store, settings, batches, to);

            Assert.Equal((seed, fits), (seed, batches.TrueForAll(batch => Write(store, settings, batch))));
            outcomes.Add(fits);
        }

        Assert.Equal(2, outcomes.Count);
    }

    private static long LeastLimit(Func<long, bool> fits)
    {
        var (low, high) = (1L, 1L << 22);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = fits(middle) ? (low, middle) : (middle + 1, high);
        }

        return low;
    }

    private static KvSettings Limit(TenantMachine store, string limit, long bytes)
    {
        if (limit == "tenant")
        {
            store.Edit(new TenantEdit("set", "shop", QuotaBytes: bytes));
        }

        return limit switch
        {
            "memory" => _settings with { KeyMemoryBytes = bytes },
            "quota" => _settings with { QuotaBytes = bytes },
            "events" => _settings with { EventQuotaBytes = bytes },
            _ => _settings,
        };
    }

    private static bool Check(TenantMachine store, KvSettings settings, List<List<UndoStep>> batches, long to)
    {
        var memory = new AdmissionRules(settings, new NodeId(1)).KeyMemoryOf(store.Root);
        return new UndoLimits(memory, settings.QuotaBytes, settings.EventQuotaBytes).Check(store.Root, batches, to).Shortage is null;
    }

    /// <summary>Returns whether the gate admits a transaction, and its puts leave neither the memory nor their tenant full.</summary>
    private static bool Write(TenantMachine store, KvSettings settings, List<UndoStep> batch)
    {
        var (rules, request) = (new AdmissionRules(settings, new NodeId(1)), RequestOf(batch));
        var puts = batch.FindAll(static step => step.Old is not null);
        var isOfTenant = puts.Exists(step => store.Root.Tenants.OfKey(step.Key) is not null);
        if (rules.CheckStore<TxnResponse>(store.Root, request) is not null || IsTenantFull())
        {
            return false;
        }

        Assert.Equal(KvError.None, store.Apply(request));
        return puts.Count == 0 || !(rules.KeyMemoryOf(store.Root).IsReachedBy(store.Root.Kv.Stats) || IsTenantFull());

        bool IsTenantFull() => isOfTenant && rules.IsFull(store.Root, store["shop"]);
    }

    private static InternalRaftRequest RequestOf(List<UndoStep> batch) => new() { Txn = UndoBatches.Txn(batch) };

    private static void CompactTo(TenantMachine store, long revision)
    {
        if (revision > 0)
        {
            store.Apply(Compact(revision));
            store.Machine.Store.CompactStep(int.MaxValue);
            store.Apply(Delete("absent"));                     // publishes the state
        }
    }

    /// <summary>Creates a history with a compaction before or after the revision to return to, as for an undo from the backup.</summary>
    private static (TenantMachine Store, long To, List<List<UndoStep>> Batches) CreateUndo(int seed)
    {
        var (random, store) = (new Random(seed), new TenantMachine());
        store.Edit(new TenantEdit("add", "shop", ["shop/"]));
        store.Apply(Grant(lease: 7, ttl: 600), leaseOwner: store["shop"].Id);
        Change(store, random);
        var old = store.Root.Kv;
        Change(store, random);
        CompactTo(store, random.Next((int)store.Root.Kv.CurrentRevision + 1));

        var scope = UndoScope.Create([.. _prefixes.Select(static prefix => Text(prefix).ToByteArray())], [], isAll: false).Value!;
        var current = store.Root.Kv;
        var planner = new UndoPlanner(scope, new KeysAt(old, old.CurrentRevision), new KeysAt(current, current.CurrentRevision), static _ => true);
        var writes = planner.Steps(CancellationToken.None).Where(static step => step.IsWrite);
        return (store, old.CurrentRevision, [.. new UndoBatches(maxTxnOps: random.Next(1, 10), maxRequestBytes: 20_000).Pack(writes)]);
    }

    private static void Change(TenantMachine store, Random random)
    {
        for (var left = random.Next(20, 120); left > 0; left--)
        {
            var key = $"{_prefixes[random.Next(_prefixes.Length)]}{random.Next(8)}";
            var value = new string('v', _valueLengths[random.Next(_valueLengths.Length)]);
            var lease = random.Next(4) == 0 ? 7 : 0;
            Assert.Equal(KvError.None, store.Apply(random.Next(3) == 0 ? Delete(key) : Put(key, value, lease)));
        }
    }
}
