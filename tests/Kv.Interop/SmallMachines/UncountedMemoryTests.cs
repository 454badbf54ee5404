using System.Globalization;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Plants a holder of memory that no estimate knows in the control group of a member.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class UncountedMemoryTests : IDisposable
{
    private const int PlantedMebibytes = 110;

    private readonly string _file = $"/dev/shm/kv-test-{Guid.NewGuid():N}";
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose()
    {
        File.Delete(_file);
        _http.Dispose();
    }

    [InteropFact("memory-limit")]
    public async Task A_file_in_memory_makes_a_leaking_client_get_refused_earlier_until_it_is_deleted()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        string[] fill = [.. member.Server.Launcher, "dd", "if=/dev/zero", $"of={_file}", "bs=1M", $"count={PlantedMebibytes}"];
        (await Command.RunAsync(fill[0], fill[1..])).Succeeded();
        await Eventually.HoldsAsync(async () => await ReadUncountedAsync(member) > (PlantedMebibytes << 20) / 3);

        using var leaking = new StoreClient(member.Server, "127.0.0.2");
        using var watch = leaking.Watches.Watch();
        Assert.Contains("too many watchers", await StoreClient.AddWatchersAsync(watch, count: 215_000), StringComparison.Ordinal);
        using var other = new StoreClient(member.Server);
        await other.AssertServedAsync();

        File.Delete(_file);
        await Eventually.HoldsAsync(async () => await ReadUncountedAsync(member) == 0);
    }

    private async Task<double> ReadUncountedAsync(SmallMember member)
    {
        const string Name = "kvactors_uncounted_memory_bytes ";
        var metrics = await _http.GetStringAsync(new Uri($"http://127.0.0.1:{member.MetricsPort}/metrics"));
        var line = metrics.Split('\n').Single(static line => line.StartsWith(Name, StringComparison.Ordinal));
        return double.Parse(line.AsSpan(Name.Length), CultureInfo.InvariantCulture);
    }
}
