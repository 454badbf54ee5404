using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Actors.Tests.Events.PersistenceSpec;

namespace Kv.Client.Tests.Akka;

/// <summary>Tests persistent actors on a member that was restored from its continuous backup in a real S3 server.</summary>
[SystemTier(Suite.Core)]
public sealed class PersistenceRestoreTests
{
    [Fact]
    public async Task Events_and_snapshots_are_recovered_after_a_restore_and_the_actor_continues()
    {
        const string location = $"s3://{S3Server.Bucket}/events";
        await using var s3 = await S3Server.StartAsync();
        await using var server = await KvServer.StartUnderAsync(s3.Launcher, $"--backup-to={location}");
        await server.LogHasAsync("uploaded a base");
        await using (var before = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence(server.Url)))
        {
            await before.SendAsync("cart", new Add("a"), new Add("b"), new Save("a+b"), new Add("c"));
        }

        await server.TerminateAsync();                         // uploads the last changes
        Directory.Delete(server.DataDir, recursive: true);
        server.UseFlags($"--restore-from={location}");
        await server.LaunchAsync();
        await using var after = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence(server.Url));
        Assert.Equal("3: a+b c", await after.ContentOfAsync("cart"));
        await after.SendAsync("cart", new Add("d"));
        Assert.Equal("4: a+b c d", await after.ContentOfAsync("cart"));
    }
}
