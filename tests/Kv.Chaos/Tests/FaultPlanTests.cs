using Kv.Chaos.Faults;
using Kv.Testing;
using Xunit;

namespace Kv.Chaos.Tests;

[SystemTier(Suite.Core)]
public sealed class FaultPlanTests
{
    [Fact]
    public void A_seed_determines_the_plan() => Assert.Equal(Plan(7).Take(100), Plan(7).Take(100));

    [Fact]
    public void Another_seed_gives_another_plan() => Assert.NotEqual(Plan(7).Take(100), Plan(8).Take(100));

    [Fact]
    public void Every_kind_of_fault_occurs_eventually() => Assert.Equal(
        ["CutLink", "Deafen", "FillDisk", "Flap", "GoBack", "Isolate", "Kill", "KillAll", "MoveLeader", "Mute", "Pause", "Restart", "SlowLinks"],
        Plan(1).Take(1000).Select(static p => p.Fault.GetType().Name).Distinct().Order(StringComparer.Ordinal));

    [Fact]
    public void Without_a_small_disk_none_is_filled() =>
        Assert.DoesNotContain(Plan(1, canFillDisk: false).Take(1000), static p => p.Fault is Fault.FillDisk);

    [Fact]
    public void Members_that_do_not_tolerate_a_rollback_keep_their_data() =>
        Assert.DoesNotContain(Plan(1, canGoBack: false).Take(1000), static p => p.Fault is Fault.GoBack);

    [Fact]
    public void Certificates_are_renewed_early_and_repeatedly_if_there_are_any()
    {
        Assert.DoesNotContain(Plan(1).Take(1000), static p => p.Fault is Fault.Renew);
        Assert.Equal([0, 4, 8], Plan(1, canRenew: true).Take(12).Index().Where(static p => p.Item.Fault is Fault.Renew).Select(static p => p.Index));
    }

    [Fact]
    public void At_most_two_faults_overlap()
    {
        var plan = Plan(3).Take(1000).ToArray();
        Assert.Contains(plan, static p => p.Overlaps);
        Assert.DoesNotContain(plan.Zip(plan.Skip(1)), static pair => pair.First.Overlaps && pair.Second.Overlaps);
    }

    private static IEnumerable<PlannedFault> Plan(int seed, bool canFillDisk = true, bool canGoBack = true, bool canRenew = false)
    {
        for (var plan = new FaultPlan(seed, canFillDisk, canGoBack, canRenew); ;)
        {
            yield return plan.Next();
        }
    }
}
