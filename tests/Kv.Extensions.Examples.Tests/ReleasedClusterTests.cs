using Kv.Actors.Settings;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Starts a cluster on data written by release 0.1.0. <c>tests/Kv.Interop/DataFormats/make-repaired</c> generates the data.</summary>
[SystemTier(Suite.Core)]
public sealed class ReleasedClusterTests
{
    [Fact]
    public async Task Consul_data_persisted_events_and_a_repaired_member_open_and_get_a_lineage()
    {
        var folder = Path.Combine(KvServer.Repository(), "tests", "Kv.Interop", "DataFormats", "format-1-version-2");
        var consul = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var p = await UnpackAsync(folder, "p", "127.86.5.1");
        await using var q = await UnpackAsync(folder, "q", "127.86.5.2");
        await using var r = await UnpackAsync(folder, "r", "127.86.5.3", "--enable-consul", $"--listen-consul-urls={consul}", "--listen-consul-dns=");
        await File.WriteAllTextAsync(Settings(p), $"""
            kv.extensions = ["{typeof(Ledger).FullName}, {typeof(Ledger).Assembly.GetName().Name}"]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        await Task.WhenAll(p.LaunchAsync(), q.LaunchAsync(), r.LaunchAsync());

        await using var kv = new KvClient(r.Url);
        using var patience = new CancellationTokenSource(PatientTestKit.Patience);
        await foreach (var change in kv.WatchAsync("ledger/p", new KvWatchOptions { IncludeExisting = true }, patience.Token))
        {
            if (change.Kind != KvEventKind.Reset && change.Entry.Value.ToString() != "p1 p2")
            {
                Assert.Equal("p1 p2 p3", change.Entry.Value.ToString());
                break;
            }
        }

        using var http = new HttpClient();
        foreach (var part in (await File.ReadAllTextAsync(Path.Combine(folder, "repaired.txt"))).Split("== ", StringSplitOptions.RemoveEmptyEntries))
        {
            var lines = part.TrimEnd().Split('\n');
            if (lines[0] == "members")
            {
                var members = await kv.Cluster.ListMembersAsync(patience.Token);
                Assert.Equal(
                    lines[1..].Select(static line => line.Split(',')[0]), members.Select(static member => $"{member.Id:x}").Order(StringComparer.Ordinal));
                continue;
            }

            Assert.Equal(lines[1], (await http.GetStringAsync(new Uri($"{consul}/v1/{lines[0]}"), patience.Token)).TrimEnd());
        }

        await Task.WhenAll(((KvServer[])[p, q, r]).Select(static member => member.LogHasAsync("the members have agreed on a lineage")));
        Assert.NotEmpty(Directory.GetFiles(r.DataDir, "*.set-aside", SearchOption.AllDirectories));
    }

    private static string Settings(KvServer server) => Path.Combine(server.Scratch, "member.conf");

    private static async Task<KvServer> UnpackAsync(string folder, string name, string address, params string[] flags)
    {
        var server = KvServer.Prepare(name);
        server.UseFlags(
            [
                $"--listen-peer-urls=http://{address}:23380", $"--initial-advertise-peer-urls=http://{address}:23380",
                "--manage-members", "--hocon", Settings(server), .. flags,
            ]);
        await File.WriteAllTextAsync(Settings(server), "");
        (await Command.RunAsync("tar", ["-xzf", Path.Combine(folder, "repaired.tar.gz"), "-C", server.Scratch, name])).Succeeded();
        Directory.Move(Path.Combine(server.Scratch, name), server.DataDir);
        new DataFiles(server.DataDir).PassForOriginal();
        return server;
    }
}
