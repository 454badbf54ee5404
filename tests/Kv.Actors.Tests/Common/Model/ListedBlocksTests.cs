using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class ListedBlocksTests
{
    [Fact]
    public void A_block_is_chosen_at_its_fourth_value_in_each_minute()
    {
        var blocks = new ListedBlocks();
        var chosenAt = Enumerable.Range(0, 130).Where(second => blocks.Add(block: 7, second * 1000L)).ToList();
        Assert.Equal([3, 63, 123], chosenAt);
    }
}
