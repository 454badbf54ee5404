using System.Globalization;
using Kv.Interop.SmallMachines;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>The log of pauses belongs to a process, so this needs a new one.</summary>
[SystemTier(Suite.Operations)]
public sealed class PauseMetricTests
{
    [Fact]
    public async Task The_first_scrape_has_the_pauses_before_it()
    {
        await using var server = await KvServer.StartAsync();
        using var client = new StoreClient(server);
        await client.PutAsync(keys: 4000, valueBytes: 30_000, perTxn: 1);

        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"{server.Url}/metrics"), TestContext.Current.CancellationToken);

        var lines = page.Split('\n').Where(static line => line.StartsWith("go_gc_duration_seconds{", StringComparison.Ordinal));
        var quantiles = lines.Select(static line => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture)).ToList();
        Assert.True(quantiles[0] < quantiles[^1], string.Join(", ", quantiles));
    }
}
