using Kv.Testing;
using Xunit;

namespace Kv.Chaos.Tests;

/// <summary>
/// Tests that clients draw different lease ids. With seed 5100, two clients in different rounds drew the same id and granted an ended lease again.
/// That is allowed, but was reported as a violation.
/// </summary>
[SystemTier(Suite.Core)]
public sealed class ClientSeedTests
{
    [Fact]
    public void Clients_of_neighbouring_rounds_draw_different_numbers()
    {
        string[] clients = ["holder-0", "holder-1", "holder-2", "c0", "c1", "watch-all-0", "faults"];
        var ids = Enumerable.Range(5100, 300).SelectMany(round => clients.Select(client => new Random(ClientSeed.Of(round, client)).NextInt64())).ToArray();
        Assert.Equal(ids.Length, ids.Distinct().Count());
    }

    [Fact]
    public void A_seed_gives_the_same_numbers_again() => Assert.Equal(ClientSeed.Of(7, "c0"), ClientSeed.Of(7, "c0"));
}
