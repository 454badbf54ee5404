using Kv.Actors.Membership;
using Xunit;

namespace Kv.Actors.Tests.Membership;

/// <summary>Tests which pods the first one waits for before it founds a cluster.</summary>
public sealed class PodRollCallTests
{
    private readonly PodRollCall _roll = new("kv-0", ["kv-0", "kv-1", "kv-2"]);

    [Fact]
    public void Every_wanted_pod_is_waited_for_founder_or_not()
    {
        _roll.Note("kv-1", rejoins: false);
        _roll.Note("kv-4", rejoins: true);
        Assert.Equal(["kv-2", "kv-3"], _roll.Silent(Pods(5)));
        Assert.Empty(_roll.Silent(Pods(2)));
    }

    [Fact]
    public void A_founder_that_asks_to_be_taken_in_again_or_gives_no_name_has_had_data()
    {
        _roll.Note("kv-1", rejoins: true);
        _roll.Note("", rejoins: false);
        Assert.Equal(["kv-1", "kv-2"], _roll.Silent(Pods(3)));
    }

    private static WantedMembers Pods(int count) => new(count) { Prefix = "kv-" };
}
