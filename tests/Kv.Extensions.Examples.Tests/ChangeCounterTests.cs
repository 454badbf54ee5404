using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Simulation.Extensions;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

public class ChangeCounterTests : KvExtensionTest
{
    /// <summary>A key's version is the number of its puts, so it gives the expected count.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Every_change_is_counted_exactly_once_under_faults(int seed) => Simulate<ChangeCounter>(new KvScenario
    {
        Seeds = [seed],
        Compacts = false,
        Clients = static async members =>
        {
            for (var i = 0; i < 60; i++)
            {
                await members.CommitAsync(new KvTxn().Put($"stock/{members.Next(3)}", $"{i}").Put($"stock/{3 + members.Next(3)}", $"{i}"));
                await members.DelayAsync(TimeSpan.FromMilliseconds(members.Next(1000)));
            }
        },
        Eventually = static state => state.Range(KeyRange.Prefix("stock/"))
            .All(key => state.Get($"count/{key.Key.ToString()["stock/".Length..]}")?.Value.ToString() == $"{key.Version}"),
    });
}
