using System.Globalization;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Client;
using Kv.Simulation.Extensions;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

[Heavy]
[SystemTier(Suite.Dotnet)]
public sealed class ShardedChangeCounterTests : KvExtensionTest
{
    /// <summary>A key's version is the number of its puts, so it gives the expected count.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Every_change_is_counted_once_regardless_of_the_shard_s_owner(int seed) => Simulate<ShardedChangeCounter>(new KvScenario
    {
        Seeds = [seed],
        Compacts = false,
        Clients = static async members =>
        {
            for (var i = 0; i < 60; i++)
            {
                await members.CommitAsync(new KvTxn().Put($"stock/{members.Next(10)}", $"{i}").Put($"stock/{10 + members.Next(10)}", $"{i}"));
                await members.DelayAsync(TimeSpan.FromMilliseconds(members.Next(1000)));
            }
        },
        Eventually = static state => state.Range(KeyRange.Prefix("stock/"))
            .All(key => state.Get($"count/{key.Key.ToString()["stock/".Length..]}")?.Value.ToString() == $"{key.Version}"),
    });

    [Fact]
    public async Task Three_processes_share_the_counting_and_two_take_over_from_one_that_dies()
    {
        const int Keys = 40;                                   // enough for each member to own some
        var type = typeof(ShardedChangeCounter);
        var hocon = Path.GetTempFileName();
        await File.WriteAllTextAsync(hocon, $"""
            kv.extensions = ["{type.FullName}, {type.Assembly.GetName().Name}"]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        await using var servers = await ProcessCluster.StartAsync(3, "--hocon", hocon);
        try
        {
            await using var kv = new KvClient([.. servers.Select(static server => server.Url)]);
            await Eventually.HoldsAsync(async () => await kv.CountAsync(KvRange.Prefix("count-members/")) == servers.Count);
            await ChangeAllAsync(1);
            foreach (var server in servers)
            {
                // One write joins; those after it are counts.
                await Eventually.HoldsAsync(async () => await WritesAsync(server) > 1);
            }

            await servers[0].KillAsync();
            await ChangeAllAsync(2);

            async Task ChangeAllAsync(int count)
            {
                for (var i = 0; i < Keys; i++)
                {
                    await kv.Transaction().Then(KvOperation.Put($"stock/{i}", $"{count}")).CommitOnceAsync();
                }

                await Eventually.HoldsAsync(
                    async () => (await kv.ListAsync(KvRange.Prefix("count/"))).Count(entry => entry.Value.ToString() == $"{count}") == Keys);
            }
        }
        finally
        {
            File.Delete(hocon);
        }
    }

    private static async Task<long> WritesAsync(KvServer server)
    {
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync($"{server.Url}/metrics");
        var line = metrics.Split('\n')
            .Single(static line =>
                line.StartsWith($"kvactors_extension_writes_total{{extension=\"{nameof(ShardedChangeCounter)}\"}}", StringComparison.Ordinal));
        return long.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }
}
