using Kv.Client;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Extensions.Examples.Tests.ProjectionTests;

namespace Kv.Extensions.Examples.Tests.Routines;

[SystemTier(Suite.Dotnet)]
public sealed class OperatorCommandTests
{
    /// <summary>Runs a command of <c>kvactors</c>.</summary>
    internal static Task<CommandResult> RunAsync(KvServer server, string command) =>
        Command.RunAsync(KvServer.Host, [KvServer.Assembly(), .. command.Split(' '), $"--endpoints={server.Url}"]);

    [Theory]
    [InlineData(Orders.Tag)]
    [InlineData(null)]
    public async Task An_undo_of_deleted_events_is_refused_and_the_manual_s_steps_bring_back_the_actors(string? tag)
    {
        await using var server = await KvServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        long before;
        await using (var node = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url).WithKvProjection("sales", tag, CountAsync)))
        {
            await Orders.PersistAsync(node.System, "anna", "tea", "milk");
            await SalesAsync(node.System);
            before = (await kv.ListAsync(KvRange.Prefix("akka/"))).Revision;
            await kv.DeleteAsync(KvRange.Prefix("akka/"));
            var refused = await RunAsync(server, $"undo --prefix akka/ --to {before} --yes");
            Assert.Contains("cannot keep the order and the offsets", refused.Error, StringComparison.Ordinal);
            Assert.Equal(0, await kv.CountAsync(KvRange.Prefix("akka/events/anna/")));
        }

        await kv.DeleteAsync(KvRange.Prefix("akka/"));
        var step = File.ReadLines(Path.Combine(ReleaseFolder.Root, "docs", "operating", "undo.md"))
            .Single(static line => line.Contains("--prefix akka/events/", StringComparison.Ordinal));
        await RunAsync(server, $"{step.Trim()["kvactors ".Length..].Replace("REVISION", $"{before}", StringComparison.Ordinal)} --yes");
        await using var again = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url).WithKvProjection("sales", tag: null, CountAsync));
        Assert.Equal("tea milk", await Orders.RecoverAsync(again.System, "anna"));
        Assert.Equal("milk=1 tea=1", await SalesAsync(again.System));
    }

    [Fact]
    public async Task The_journal_is_degraded_while_its_tenant_is_full_and_can_still_delete()
    {
        const string Journal = KvHostingExtensions.JournalPath;
        await using var server = await KvServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        (await RunAsync(server, "tenant add shop --prefix akka/ --quota 1MiB --history 1h")).Succeeded();
        await using var node = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url));
        await Orders.PersistAsync(node.System, "anna", "tea", new string('x', 1_200_000));
        _ = Orders.PersistAsync(node.System, "ben", "tea");    // its actor stops without an answer
        await node.HealthHasAsync(Journal, "kvactors tenant list");

        await Orders.DeleteAsync(node.System, "anna", 1);
        Assert.Equal(1, await kv.CountAsync(KvRange.Prefix("akka/events/")));
        (await RunAsync(server, "tenant set shop --quota 9MiB")).Succeeded();
        await node.HealthHasAsync(Journal, "Healthy");
    }
}
