using System.Text.Json;
using Kv.Actors.State;
using Xunit;

namespace Kv.Actors.Tests.State;

public sealed class TakeoverStateTests
{
    /// <summary>Generated code must write the same bytes as the first release wrote by reflection, because members compare their checkpoints.</summary>
    [Theory]
    [InlineData(TakeoverPhase.Following, null)]
    [InlineData(TakeoverPhase.Done, "it's \"gone\" <ü>")]
    public void A_checkpoint_has_the_same_bytes_in_every_release(TakeoverPhase phase, string? failure)
    {
        var state = new TakeoverState(phase, ulong.MaxValue, 3, IsSwitching: true, failure);
        Assert.Equal(JsonSerializer.Serialize(state), state.ToJson());
        Assert.Equal(state, TakeoverState.FromJson(state.ToJson()));
    }
}
