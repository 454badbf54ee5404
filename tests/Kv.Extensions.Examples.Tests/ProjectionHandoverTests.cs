using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

[SystemTier(Suite.Dotnet)]
public sealed class ProjectionHandoverTests
{
    [Fact]
    public async Task A_process_whose_handler_keeps_failing_lets_another_one_try()
    {
        await using var server = await KvServer.StartAsync();
        await using var broken = await TestHost.StartAsync(akka => akka
            .WithKvPersistence(server.Url).WithKvProjection("sales", Orders.Tag, static (_, _) => throw new IOException("no route")));
        await Orders.PersistAsync(broken.System, "anna", "tea");
        await broken.HealthHasAsync("kv-projection-sales", "no route");

        await using var working = await TestHost.StartAsync(akka => akka
            .WithKvPersistence(server.Url).WithKvProjection("sales", Orders.Tag, ProjectionTests.CountAsync));

        Assert.Equal("tea=1", await ProjectionTests.SalesAsync(working.System));
        await broken.HealthHasAsync("kv-projection-sales", "Healthy");
    }
}
