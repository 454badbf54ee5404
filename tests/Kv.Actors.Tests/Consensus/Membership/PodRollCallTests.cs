using Kv.Actors.Membership;
using Xunit;

namespace Kv.Actors.Tests.Membership;

/// <summary>Tests which pods the first pod waits for before it bootstraps a cluster.</summary>
public sealed class PodRollCallTests
{
    private readonly PodRollCall _roll = new("kv-0", ["kv-0", "kv-1", "kv-2"]);

    [Fact]
    public void Every_wanted_pod_is_waited_for_whether_an_initial_member_or_not()
    {
        _roll.Note("kv-1", rejoins: false);
        _roll.Note("kv-4", rejoins: true);
        Assert.Equal(["kv-2", "kv-3"], _roll.Silent(Pods(5)));
        Assert.Empty(_roll.Silent(Pods(2)));
    }

    [Fact]
    public void An_initial_member_that_asks_for_readmission_or_gives_no_name_has_had_data()
    {
        _roll.Note("kv-1", rejoins: true);
        _roll.Note("", rejoins: false);
        Assert.Equal(["kv-1", "kv-2"], _roll.Silent(Pods(3)));
    }

    private static WantedMembers Pods(int count) => new(count) { Prefix = "kv-" };
}
