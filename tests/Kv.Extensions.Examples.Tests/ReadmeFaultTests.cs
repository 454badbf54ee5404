using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using Kv.Actors.Settings;
using Kv.Client;
using Kv.Readme.Examples;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Runs the README's examples, which <c>ManualTests</c> compares with their files, against three real members.</summary>
[Heavy]
[SystemTier(Suite.Dotnet)]
public sealed class ReadmeFaultTests
{
    private const int LargestValue = (3 << 19) - 100;

    /// <summary>The starts of log lines, and of the lines with their exceptions.</summary>
    private static readonly string[] _logPrefixes = ["[", "info:", "warn:", "fail:", "crit:", "Cause: ", "---", " "];

    private static string ExamplesFolder
    {
        get
        {
            var here = new DirectoryInfo(AppContext.BaseDirectory);
            return Path.Combine(KvServer.Repository(), "clients", "Kv.Readme.Examples", "bin", here.Parent!.Name, here.Name);
        }
    }

    [Theory]
    [InlineData("cluster", @"^billing runs on (\S+)\n.*\nbilling runs on (?!\1\n)\S+\n$")]
    [InlineData("stream", @"^five.*\n(Put orders/[1-5]\n){5}five.*\n(Put orders/([6-9]|10)\n){5}$")]
    [InlineData("extension", @"red\naudit/\d+/config/color = Put, 3 bytes\n.*green\naudit/\d+/config/color = Put, 5 bytes\n$")]
    public async Task One_command_runs_an_example_with_its_own_server(string name, string output)
    {
        var run = await Command.RunAsync("dotnet", [Path.Combine(ExamplesFolder, "Kv.Readme.Examples.dll"), name], limit: TimeSpan.FromMinutes(3));

        var own = run.Succeeded().Split('\n').Where(static line => !_logPrefixes.Any(prefix => line.StartsWith(prefix, StringComparison.Ordinal)));
        Assert.Matches(output, string.Join('\n', own));
    }

    [Fact]
    public async Task The_extension_and_the_stream_get_every_change_through_a_compaction_leader_changes_a_restart_and_the_largest_value()
    {
        var folder = Directory.CreateTempSubdirectory("kv-readme-");
        var settings = Path.Combine(folder.FullName, "audit.conf");
        await File.WriteAllTextAsync(settings, $"""
            {ExtensionHealthTests.SettingsFor(typeof(Readme.Examples.AuditTrail))}
            kv.extension-dir = {HoconText.Quote(ExamplesFolder)}
            """);
        await using var members = await ProcessCluster.StartAsync(3, "--hocon", settings);
        await using var kv = new KvClient(members.Urls);
        var printed = new ConcurrentQueue<string>();
        var written = 0;
        await using (StartStream(members, printed))
        {
            await WriteAsync(3);
            await UntilHandledAsync();
            await kv.CompactAsync(await kv.PutAsync("other", ""));
            for (var change = 0; change < 3; change++)
            {
                var leader = await members.LeaderAsync();
                await Task.WhenAll(WriteAsync(4), leader.KillAsync());
                await leader.LaunchAsync();
            }

            await UntilHandledAsync();
        }

        await kv.CompactAsync(await kv.PutAsync("other", ""));
        await members.KillAsync();
        await members.LaunchAsync();
        await WriteAsync(1, LargestValue);
        await WriteAsync(2);
        var before = printed.Count;
        await using (StartStream(members, printed))
        {
            await UntilHandledAsync();
        }

        Assert.Equal(Enumerable.Range(0, written).Select(static i => $"Put orders/{i}"), printed.Distinct());
        Assert.Equal(3, printed.Count - before);
        var audit = await kv.ListAsync(KvRange.Prefix("audit/"));
        Assert.All(audit, static entry => Assert.Equal(1, entry.Version));
        Assert.Single(audit, static entry => entry.Value == $"Put, {LargestValue} bytes");
        folder.Delete(recursive: true);

        async Task WriteAsync(int count, int bytes = 1)
        {
            for (var end = written + count; written < end; written++)
            {
                foreach (var key in (string[])[$"config/{written}", $"orders/{written}"])
                {
                    await UntilAsync(async () => await kv.TryPutAsync(key, new byte[bytes], seenRevision: 0) is null or > 0);
                }
            }
        }

        Task UntilHandledAsync() => UntilAsync(
            async () =>
            {
                var last = await kv.GetAsync($"orders/{written - 1}", new KvReadOptions { KeysOnly = true });
                var position = await kv.GetAsync("kv-consumers/shipping/position");
                return $"{position?.Value}".Contains($"\"next\":{last!.ModRevision + 1},") && await kv.CountAsync(KvRange.Prefix("audit/")) == written;
            },
            () => $"{string.Join(", ", printed)}\n{members.LogTails(10)}");
    }

    [Fact]
    public async Task The_cluster_survives_the_loss_of_each_member()
    {
        await using var members = await ProcessCluster.StartAsync(3);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        ClusterExample.Configure(builder, members.Urls);
        using var node = builder.Build();
        await node.StartAsync();
        var billing = node.Services.GetRequiredService<ActorRegistry>().Get<Billing>();
        await using var kv = new KvClient(members.Urls);
        var address = await billing.Ask<string>("where", Eventually.Limit);

        foreach (var member in members)
        {
            await member.KillAsync();

            await UntilNodesHaveRenewedAsync(kv, () => members.LogTails(20));
            Assert.Equal(address, await billing.Ask<string>("where", Eventually.Limit));
            await member.LaunchAsync();
        }

        await node.StopAsync();
    }

    /// <summary>Waits for a condition. A call that meets a member as it is killed counts as false.</summary>
    private static Task UntilAsync(Func<Task<bool>> condition, Func<string>? details = null) => Eventually.HoldsAsync(
        async () =>
        {
            try
            {
                return await condition();
            }
            catch (KvUnavailableException)
            {
                return false;
            }
        },
        details);

    private static BackgroundProcess StartStream(ProcessCluster members, ConcurrentQueue<string> printed) => BackgroundProcess.Start(
        "dotnet", [Path.Combine(ExamplesFolder, "Kv.Readme.Examples.dll"), "stream", .. members.Urls], line =>
        {
            if (line.StartsWith("Put ", StringComparison.Ordinal))
            {
                printed.Enqueue(line);
            }
        });

    /// <summary>Waits until a lease of 10 s has expired, which is longer than that of a node.</summary>
    private static async Task UntilNodesHaveRenewedAsync(KvClient kv, Func<string> logs)
    {
        await UntilAsync(PutTimerAsync, logs);
        await UntilAsync(async () => await kv.GetAsync("timer") is null, logs);

        async Task<bool> PutTimerAsync()
        {
            await using var other = new KvClient([.. kv.Maintenance.Endpoints]);
            await other.PutAsync("timer", "", await other.GrantLeaseAsync(TimeSpan.FromSeconds(10)));
            return true;
        }
    }
}
