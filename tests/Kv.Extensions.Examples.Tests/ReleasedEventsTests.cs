using Kv.Actors.Settings;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>
/// Starts members on data written by the first release with an extension. <c>tests/Kv.Interop/DataFormats/make-extension</c> generates the data.
/// </summary>
[SystemTier(Suite.Core)]
public sealed class ReleasedEventsTests
{
    [Theory]
    [InlineData("")]
    [InlineData("--akka-cluster")]
    public async Task An_extension_finds_the_events_that_it_stored_on_each_member(string more)
    {
        var archive = Path.Combine(KvServer.Repository(), "tests", "Kv.Interop", "DataFormats", "format-1", "extension.tar.gz");
        var hocon = Path.Combine(Directory.CreateTempSubdirectory("kv-ledger-").FullName, "ledger.conf");
        await File.WriteAllTextAsync(hocon, $"""
            kv.extensions = ["{typeof(Ledger).FullName}, {typeof(Ledger).Assembly.GetName().Name}"]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        var servers = new List<KvServer>();
        try
        {
            foreach (var (name, address) in new[] { ("x", "127.86.4.1"), ("y", "127.86.4.2"), ("z", "127.86.4.3") })
            {
                var server = KvServer.Prepare(
                    name,
                    [
                        $"--listen-peer-urls=http://{address}:23380", $"--initial-advertise-peer-urls=http://{address}:23380",
                        "--hocon", hocon, .. more.Split(' ', StringSplitOptions.RemoveEmptyEntries),
                    ]);
                servers.Add(server);
                (await Command.RunAsync("tar", ["-xzf", archive, "-C", server.Scratch, name])).Succeeded();
                Directory.Move(Path.Combine(server.Scratch, name), server.DataDir);
            }

            await Task.WhenAll(servers.Select(static server => server.LaunchAsync()));
            await using var kv = new KvClient(servers[0].Url);
            using var patience = new CancellationTokenSource(PatientTestKit.Patience);
            foreach (var name in new[] { "x", "y", "z" })
            {
                await foreach (var change in kv.WatchAsync($"ledger/{name}", new KvWatchOptions { IncludeExisting = true }, patience.Token))
                {
                    if (change.Entry.Value.ToString().Split(' ').Length > 3)
                    {
                        Assert.Equal($"{name}1 {name}2 {name}3 {name}4", change.Entry.Value.ToString());
                        break;
                    }
                }
            }
        }
        catch (Exception failed) when (failed is not Xunit.Sdk.XunitException)
        {
            throw new InvalidOperationException(string.Join("\n\n", servers.Select(static server => $"{server.Name}: {server.Log}")), failed);
        }
        finally
        {
            foreach (var server in servers)
            {
                await server.DisposeAsync();
            }

            Directory.Delete(Path.GetDirectoryName(hocon)!, recursive: true);
        }
    }
}
