using Kv.Testing.History;
using Xunit;

namespace Kv.Simulation.Checkers;

/// <summary>Tests a loss noticed at order 100, in which revision 5 survives, 8 and later are lost, and 6 and 7 are uncertain.</summary>
public class SurvivingHistoryTests
{
    private static readonly LostEnd _loss = new(new Moment(100, TimeSpan.FromSeconds(10)), Kept: 5, Lost: 8);

    [Fact]
    public void Without_a_loss_everything_stays() => Assert.Equal([Put(9, 50)], SurvivingHistory.Of([Put(9, 50)], [], static _ => true));

    [Theory]
    [InlineData(5, 50, Fate.Answered)]
    [InlineData(6, 50, Fate.Unknown)]
    [InlineData(8, 50, null)]
    [InlineData(8, 99, Fate.Unknown)]              // answered after the loss: it may belong to the new history
    [InlineData(8, 101, Fate.Answered)]
    public void A_write_counts_as_far_as_it_may_have_survived(long revision, long call, Fate? fate) =>
        Assert.Equal(fate, SurvivingHistory.Of([Put(revision, call)], [_loss], static _ => false) is [var left] ? left.Fate : null);

    [Theory]
    [InlineData(5, 50, true)]
    [InlineData(6, 50, false)]
    [InlineData(6, 101, true)]
    public void A_read_of_possibly_lost_data_is_ignored(long revision, long call, bool stays) =>
        Assert.Equal(stays, SurvivingHistory.Of([Get(revision, call, "n1.1")], [_loss], static _ => false).Count == 1);

    [Fact]
    public void Answers_of_a_member_that_was_left_behind_are_ignored() =>
        Assert.Equal(
            [Get(6, 101, "n2.1")], SurvivingHistory.Of([Get(6, 101, "n1.4"), Get(6, 101, "n2.1")], [_loss], static connection => connection == "n1.4"));

    private static Operation Put(long revision, long call) =>
        new("c1", new KvRequest.Put("a", "1"), new KvAnswer.Put { Revision = revision }, Fate.Answered, At(call), At(call + 2));

    private static Operation Get(long revision, long call, string connection) =>
        new(
            "c1", new KvRequest.Range("a", Serializable: true), new KvAnswer.Range([], 0) { Revision = revision },
            Fate.Answered, At(call), At(call + 2), connection);

    private static Moment At(long order) => new(order, TimeSpan.Zero);
}
