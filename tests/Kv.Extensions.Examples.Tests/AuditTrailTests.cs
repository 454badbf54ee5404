using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Simulation.Extensions;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

public class AuditTrailTests : KvExtensionTest
{
    [Fact]
    public async Task A_change_is_recorded_with_its_value()
    {
        var kv = await StartNodeAsync();
        await kv.CommitAsync(new KvTxn().Put("config/a", "1"));
        Sys.ActorOf(Props.Create(() => new AuditTrail(kv)));
        kv.Subscribe(TestActor, KeyRange.Prefix("audit/"), from: 1);
        Assert.Equal("audit/0000000000000000002/Put/config/a = 1", (await ExpectMsgAsync<KvChanges>()).Items[0].ToString());
        await kv.CommitAsync(new KvTxn().Put("config/a", "2").Put("other", "x"));
        Assert.Equal("2", Assert.Single((await ExpectMsgAsync<KvChanges>()).Items).Value.ToString());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Every_change_is_recorded_exactly_once_under_faults(int seed) => Simulate<AuditTrail>(new KvScenario
    {
        Seeds = [seed],
        Compacts = false,
        Clients = static async members =>
        {
            for (var i = 0; i < 60; i++)
            {
                await members.CommitAsync(new KvTxn().Put($"config/{members.Next(5)}", $"{i}"));
                await members.DelayAsync(TimeSpan.FromMilliseconds(members.Next(1000)));
            }
        },
        Eventually = static state => state.Count(KeyRange.Prefix("audit/")) == state.Range(KeyRange.Prefix("config/")).Sum(static key => key.Version),
    });
}
