using System.Collections;
using Akka.Actor;
using Kv.Actors.Node;
using Kv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Runs alone, because a failed allocation in a member's code ends all embedded members of the process.</summary>
[CollectionDefinition(nameof(EmbeddedOutOfMemoryTests), DisableParallelization = true)]
[Collection(nameof(EmbeddedOutOfMemoryTests))]
public sealed class EmbeddedOutOfMemoryTests
{
    [Fact]
    public async Task An_embedded_member_ends_and_its_application_continues()
    {
        using var hosting = new HostingTests();
        using var host = hosting.Build();
        await host.StartAsync();
        var node = KvNode.Of(host.Services.GetRequiredService<ActorSystem>());

        Assert.Throws<InsufficientMemoryException>(static () => KvNode.ConfigFor(new Unallocatable()));

        var end = await node.Ended.WaitAsync(PatientTestKit.Patience);
        Assert.StartsWith("the member has run out of memory", end.Reason, StringComparison.Ordinal);
        var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        await host.StopAsync();
    }

    /// <summary>A list that fails within the member's code.</summary>
    private sealed class Unallocatable : IReadOnlyList<string>
    {
        public int Count => throw new InsufficientMemoryException();

        public string this[int index] => throw new InsufficientMemoryException();

        public IEnumerator<string> GetEnumerator() => throw new InsufficientMemoryException();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
