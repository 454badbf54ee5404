using Kv.Actors.Membership;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Definitions;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.Retention.RuleBench;

namespace Kv.Actors.Tests.Retention;

/// <summary>Tests that <c>auto</c> keeps the history of a large delete or overwrite. A key takes a thousandth of the limit.</summary>
public sealed class LargeChangeTests
{
    private const long Lease = 7;

    private readonly RuleBench _bench = new(Auto, memoryBytes: 152_000);

    private long Revision => _bench.Revision;

    private long Compacted => _bench.Compacted;

    private long Percent => _bench.MemoryPercent;

    [Theory]
    [InlineData("one request", 390)]
    [InlineData("one request", 900)]
    [InlineData("many requests", 390)]
    [InlineData("many requests", 800)]
    [InlineData("slowly among other writes", 500)]
    [InlineData("lease", 450)]
    [InlineData("overwrite", 420)]
    [InlineData("delete and put", 380)]
    public void It_stays_while_there_is_room_also_after_a_restart(string change, int keys)
    {
        var before = LoadAndChange(change, keys);

        Wait(seconds: 900);
        _bench.Restart();
        Wait(seconds: 900);

        Assert.InRange(Compacted, -1, before);
    }

    [Theory]
    [InlineData("one request", 390)]
    [InlineData("many requests", 590)]
    [InlineData("overwrite", 400)]
    public void Ordinary_writes_pass_it_only_near_the_limit_and_are_never_refused(string change, int keys)
    {
        var before = LoadAndChange(change, keys);
        var fullest = 0L;
        for (var second = 0; second < 6000; second++)
        {
            Apply(Put("hot", "v"));
            fullest = Math.Max(fullest, Percent);
            Wait(seconds: 1);
            Assert.True(Compacted <= before || fullest >= 94, $"passed at {fullest} %");
        }

        Assert.InRange(fullest, 94, 96);
        Assert.InRange(Compacted, before + 1, Revision);
    }

    [Fact]
    public void Older_history_goes_first_and_only_as_much_as_is_needed()
    {
        Repeat(500, _ => Apply(Put("hot", "v")));
        var before = LoadAndChange("many requests", keys: 800);
        Wait(seconds: 400);

        Repeat(70, number => Apply(Put($"new/{number}", "v")));
        Wait(seconds: 400);
        Assert.InRange(Compacted, 2, before);

        Repeat(100, number => Apply(Put($"newer/{number}", "v")));
        Wait(seconds: 400);
        Assert.InRange(Compacted, before + 1, before + 150);
        Assert.InRange(Percent, 85, 94);
    }

    [Fact]
    public void A_burst_that_raises_the_alarm_does_not_cost_the_whole_delete()
    {
        var before = LoadAndChange("many requests", keys: 800);
        Wait(seconds: 400);
        Repeat(200, number => _bench.Store.Apply(Put($"new/{number}", "v")));
        Apply(Alarm(AlarmRequest.Types.AlarmAction.Activate, AlarmType.Nospace, AlarmSet.MemoryId.Value));

        Wait(seconds: 1);
        Assert.InRange(Compacted, before + 1, before + 150);

        Wait(seconds: 2);
        Assert.InRange(Compacted, before + 1, before + 150);
    }

    [Fact]
    public void It_is_passed_before_a_tenant_reaches_its_share()
    {
        _bench.Store.Edit(new TenantEdit("add", "a", ["app/"]));
        var before = LoadAndChange("one request", keys: 400);
        Wait(seconds: 900);
        Assert.InRange(Compacted, -1, before);

        for (var second = 0; second < 4000; second++)
        {
            Apply(Put("app/hot", "v"));
            Wait(seconds: 1);
            var used = _bench.Capacity.KeyMemory.UsedBy(_bench.Store.Root.Kv.Stats);
            Assert.False(TenantShare.Of(_bench.Capacity.KeyMemory.Bytes, used, own: used).IsUsedUp);
        }
    }

    /// <summary>The keys take up to half of the limit, and there is a write every two seconds.</summary>
    [Theory]
    [InlineData("in turn", 200)]
    [InlineData("in turn", 500)]
    [InlineData("at random", 200)]
    [InlineData("at random", 450)]
    [InlineData("queue", 300)]
    public void Steady_writes_to_many_keys_are_no_large_change(string pattern, int keys)
    {
        var random = new Random(1);
        Repeat(keys, number => Apply(Put(KeyOf(number), "v")));
        for (var number = 0; number < 3000; number++)
        {
            Apply(pattern switch
            {
                "in turn" => Put(KeyOf(number % keys), "v"),
                "at random" => Put(KeyOf(random.Next(keys)), "v"),
                _ when number % 2 == 0 => Put(KeyOf(keys + (number / 2)), "v"),
                _ => Delete(KeyOf(number / 2)),
            });
            Wait(seconds: 2);
            Assert.True(Percent < 80, $"{Percent} % at write {number}, with {_bench.Rule.Held} and revision {Compacted} compacted");
        }
    }

    [Fact]
    public void A_delete_of_large_values_is_large_beside_the_quota()
    {
        var bench = new RuleBench(Auto, quotaBytes: 10_000_000);
        Repeat(80, number => bench.Write(KeyOf(number), bytes: 100_000));
        Repeat(80, number => bench.Apply(Delete(KeyOf(number))));

        bench.Wait(seconds: 600);

        Assert.Empty(bench.Compactions);
        Assert.Equal("a large delete", bench.Rule.Held?.Claimant);
    }

    /// <summary>The history is too short to show that the overwrites are steady.</summary>
    [Fact]
    public void Overwrites_that_keep_filling_the_store_are_spared_only_for_five_minutes()
    {
        for (var number = 0; number < 6000; number++)
        {
            Apply(Put(KeyOf(number % 400), "v"));
            _bench.Pass(TimeSpan.FromMilliseconds(100));
            Assert.InRange(Percent, 0, number < 4000 ? 95 : 79);
        }
    }

    private static string KeyOf(int number) => $"app/{number:0000}";

    /// <summary>Creates keys and destroys their values. Returns the last revision that has them all.</summary>
    private long LoadAndChange(string change, int keys)
    {
        var lease = change == "lease" ? Lease : 0;
        Apply(Grant(Lease, ttl: 600));
        Repeat(keys, number => Apply(Put(KeyOf(number), "old", lease)));
        Wait(seconds: 10);
        var before = Revision;
        var deleteAll = new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text("app/"), RangeEnd = Text("app0") } };
        switch (change)
        {
            case "one request":
                Apply(deleteAll);
                break;
            case "many requests":
                Repeat(keys, number => Apply(Delete(KeyOf(number))));
                break;
            case "slowly among other writes":
                Repeat(keys, DeleteSlowly);
                break;
            case "lease":
                Apply(Revoke(Lease));
                break;
            case "overwrite":
                Repeat(keys, number => Apply(Put(KeyOf(number), "wrong")));
                break;
            default:
                Apply(deleteAll);
                Repeat(keys, number => Apply(Put(KeyOf(number), "wrong")));
                break;
        }

        return before;
    }

    private void DeleteSlowly(int number)
    {
        Apply(Delete(KeyOf(number)));
        Repeat(3, _ => Apply(Put("hot", "v")));
        Wait(seconds: 2);
    }

    private void Apply(InternalRaftRequest request) => _bench.Apply(request);

    private void Wait(int seconds) => _bench.Wait(seconds);
}
