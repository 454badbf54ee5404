using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests;

[SystemTier(Suite.Core)]
public sealed class OverloadTests : IDisposable
{
    private const int Burst = 40;

    private readonly string _hocon = Path.GetTempFileName();
    private readonly HttpClient _http = new();

    public void Dispose()
    {
        _http.Dispose();
        File.Delete(_hocon);
    }

    [Fact]
    public async Task A_write_that_a_busy_member_refuses_is_repeated_and_applied_once()
    {
        await File.WriteAllTextAsync(_hocon, "kv.raft.max-waiting-proposals = 8");
        await using var server = await KvServer.StartAsync($"--hocon={_hocon}");
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [server.Url], Timeout = TimeSpan.FromMinutes(1) });
        var puts = 0;

        await Eventually.HoldsAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, Burst).Select(_ => kv.PutAsync("busy", "value")));
            puts += Burst;
            var metrics = await _http.GetStringAsync(new Uri($"{server.Url}/metrics"));
            return !metrics.Contains("kvactors_limit_refusals_total{limit=\"proposals\"} 0\n", StringComparison.Ordinal);
        });

        Assert.Equal(puts, (await kv.GetAsync("busy"))!.Version);
    }
}
