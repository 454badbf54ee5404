using Kv.Actors.Settings;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Makes allocations fail in a real process, through an extension that does what the key <c>order</c> says.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class OutOfMemoryTests : IDisposable
{
    private const string Reason = "the member has run out of memory";

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-memory-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(Exhauster.FailInMember)]
    [InlineData(Exhauster.FillHeap)]
    public async Task A_member_stops_with_one_line_and_its_log_brings_it_back(string order)
    {
        await using var server = await StartAsync();
        using var http = new HttpClient();
        await using (var client = new KvClient(server.Url))
        {
            await client.PutAsync("kept", "value");
        }

        await Record.ExceptionAsync(() => OrderAsync(http, server, order));        // the member may stop before it answers

        await Eventually.HoldsAsync(() => server.UnexpectedExits.Any(), () => server.Log);
        Assert.Equal(1, await server.EndAsync());
        var line = Assert.Single(server.Log.Split('\n'), static line => line.Contains("\"level\":\"fatal\"", StringComparison.Ordinal));
        Assert.Contains(Reason, line, StringComparison.Ordinal);
        Assert.Contains("The heap limit is 128 MiB", line, StringComparison.Ordinal);
        await server.LaunchAsync();
        await using var again = new KvClient(server.Url);
        Assert.Equal("value", (await again.GetAsync("kept"))?.Value.ToString());
    }

    [Fact]
    public async Task An_extension_whose_own_allocation_fails_is_restarted()
    {
        await using var server = await StartAsync();
        using var http = new HttpClient();

        await OrderAsync(http, server, Exhauster.FailInExtension);

        await server.LogHasAsync($"extension {nameof(Exhauster)} failed, and starts again");
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());
    }

    private static async Task OrderAsync(HttpClient http, KvServer server, string order)
    {
        var value = Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(order));
        using var content = new StringContent($$"""{"key":"b3JkZXI=","value":"{{value}}"}""");
        using var put = await http.PostAsync(new Uri($"{server.Url}/v3/kv/put"), content);
    }

    private async Task<KvServer> StartAsync()
    {
        var hocon = Path.Combine(_folder, "memory.conf");
        await File.WriteAllTextAsync(hocon, $"""
            kv.extensions = ["{typeof(Exhauster).FullName}, {typeof(Exhauster).Assembly.GetName().Name}"]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        var server = await KvServer.StartUnderAsync(["env", "DOTNET_GCHeapHardLimit=8000000"], "--hocon", hocon);
        await server.LogHasAsync(Exhauster.Waits);
        return server;
    }
}
