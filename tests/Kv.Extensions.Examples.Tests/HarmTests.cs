using Kv.Actors.Settings;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests that a real process survives misbehaving extensions and names them in its log.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class HarmTests
{
    [Fact]
    public async Task A_process_survives_harmful_extensions_and_names_them()
    {
        var hocon = Path.Combine(Directory.CreateTempSubdirectory("kv-harm-").FullName, "harm.conf");
        string[] classes = [nameof(Hoarder), nameof(AsyncVoid), nameof(Threaded), nameof(Echo), nameof(Endless)];
        var typeNames = classes.Select(static name => $"\"{typeof(HarmTests).Namespace}.{name}, {typeof(HarmTests).Assembly.GetName().Name}\"");
        await File.WriteAllTextAsync(hocon, $"""
            kv.extensions = [{string.Join(", ", typeNames)}]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        // 512 MiB, in hexadecimal. The hoarder would use that up in twenty seconds.
        await using var server = await KvServer.StartUnderAsync(["env", "DOTNET_GCHeapHardLimit=20000000"], "--hocon", hocon);
        using var client = new HttpClient { BaseAddress = new Uri(server.Url) };
        await PutAsync();                                      // this write triggers Echo
        await server.LogHasAsync("extension Hoarder failed, and starts again in 1 s: the process is low on memory");
        await server.LogHasAsync("extension AsyncVoid failed, and starts again in 1 s: nobody awaits this");
        await server.LogHasAsync("extension Threaded failed, and starts again in 1 s: nobody joins this");
        await server.LogHasAsync("extension Endless has blocked its thread for 1");
        await PutAsync();
        var metrics = await client.GetStringAsync("/metrics");
        var writes = metrics.Split('\n')
            .Single(static line => line.StartsWith("kvactors_extension_writes_total{extension=\"Echo\"}", StringComparison.Ordinal));
        Assert.True(long.Parse(writes.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture) > 100, writes);
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());
        Assert.Contains("extension Endless does not stop and is abandoned", server.Log, StringComparison.Ordinal);
        Directory.Delete(Path.GetDirectoryName(hocon)!, recursive: true);

        async Task PutAsync()
        {
            using var put = await client.PostAsync("/v3/kv/put", new StringContent("{\"key\":\"YQ==\",\"value\":\"YQ==\"}"));
            put.EnsureSuccessStatusCode();
        }
    }

    [Fact]
    public async Task A_busy_actor_in_the_akka_cluster_yields_to_clients_and_is_named()
    {
        var hocon = Path.Combine(Directory.CreateTempSubdirectory("kv-harm-").FullName, "busy.conf");
        await File.WriteAllTextAsync(hocon, $"""
            kv.extensions = ["{typeof(Restless).FullName}, {typeof(Restless).Assembly.GetName().Name}"]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        var processor = File.ReadLines("/proc/self/status").Single(static line => line.StartsWith("Cpus_allowed_list:", StringComparison.Ordinal))
            .Split('\t', '-', ',')[1];
        await using var server = await KvServer.StartUnderAsync(["taskset", "--cpu-list", processor], "--akka-cluster", "--hocon", hocon);
        using var client = new HttpClient { BaseAddress = new Uri(server.Url) };
        var named = server.LogHasAsync("computes continuously and is throttled");
        while (!named.IsCompleted)
        {
            using var put = await client.PostAsync("/v3/kv/put", new StringContent("{\"key\":\"YQ==\",\"value\":\"YQ==\"}"));
            put.EnsureSuccessStatusCode();
        }

        await named;
        Assert.Matches("/user/extensions/Restless(/child)? computes continuously", server.Log);
        Assert.Matches("\nkvactors_akka_held_turns_total [1-9]", await client.GetStringAsync("/metrics"));
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());
        Assert.DoesNotContain("does not stop", server.Log, StringComparison.Ordinal);
        Directory.Delete(Path.GetDirectoryName(hocon)!, recursive: true);
    }
}
