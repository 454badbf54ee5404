using Kv.Actors.Peers;
using Xunit;

namespace Kv.Actors.Tests.Peers;

public sealed class ForwardDeduplicatorTests
{
    [Fact]
    public void A_forward_passes_once_and_never_after_a_later_forward()
    {
        var filter = new ForwardDeduplicator();
        Assert.True(filter.IsNew(incarnation: 7, number: 1));
        Assert.False(filter.IsNew(7, 1));
        Assert.True(filter.IsNew(7, 3));
        Assert.False(filter.IsNew(7, 2));
        Assert.True(filter.IsNew(9, 1));
        Assert.False(filter.IsNew(7, 3));
        Assert.True(filter.IsNew(9, 2));
    }

    [Fact]
    public void An_original_that_returns_after_its_copy_can_forward_again()
    {
        var filter = new ForwardDeduplicator();
        Assert.True(filter.IsNew(incarnation: 7, number: 1));
        Assert.True(filter.IsNew(9, 1));
        Assert.True(filter.IsNew(7, 2));
        Assert.False(filter.IsNew(9, 1));
    }
}
