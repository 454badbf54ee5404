using Xunit;

namespace Kv.Simulation.Checkers;

/// <summary>Tests messages of members that refuse to start: an operator must learn the reason, and what to do.</summary>
public class RefusalTests
{
    [Theory]
    [InlineData(
        "its data are gone: etcdctl member remove 7; etcdctl member add a --peer-urls=u; and start it with what this prints, "
        + "--initial-cluster-state=existing among it", true)]
    [InlineData("its data are gone: etcdctl member remove 7; etcdctl member add a --peer-urls=u; and start it", false)]
    [InlineData("member 8e9e05c52164694d has already been bootstrapped", false)]
    [InlineData("commit 331 beyond the last entry 30: was the log lost or cut?", false)]
    [InlineData("etcdctl member add a --peer-urls=u, --initial-cluster-state=existing\n   at Kv.Actors.Node.KvNode.StartAsync()", false)]
    [InlineData("its start failed", false)]
    public void A_refusal_names_the_remedy_in_one_line(string message, bool clear) => Assert.Equal(clear, Refusal.IsClear(message));

    [Theory]
    [InlineData(
        "The cluster continues with the data of the reachable members, and writes that were acknowledged since the copies were made may be gone: last entry 7",
        true)]
    [InlineData("member 8e9e05c52164694d is left out: its history has diverged: entry 7, committed on both, comes from another election", true)]
    [InlineData("the log could not be written, this node stops: event 317", false)]
    public void Data_loss_is_reported_as_data_loss(string error, bool tells) => Assert.Equal(tells, Refusal.TellsOfLoss(error));
}
