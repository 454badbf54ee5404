using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Health;

/// <summary>Tests which member owns a record.</summary>
public sealed class CheckOwnersTests
{
    /// <summary>All members must agree, regardless of the order of their member lists.</summary>
    [Fact]
    public void Each_member_has_its_share_and_a_dead_ones_share_moves_alone()
    {
        var (all, left) = (new CheckOwners(["a", "b", "c"]), new CheckOwners(["c", "a"]));
        var records = Enumerable.Range(0, 3000).Select(static i => Entry($"consul/service/web/a/{i}/", "http://10.0.0.1/")).ToList();
        var before = records.ConvertAll(all.OwnerOf);
        Assert.Equal(before, records.ConvertAll(new CheckOwners(["c", "b", "a"]).OwnerOf));
        Assert.All(before.CountBy(static owner => owner!), static share => Assert.InRange(share.Value, 850, 1150));
        Assert.All(records.Zip(before), pair => Assert.Equal(pair.Second == "b" ? left.OwnerOf(pair.First) : pair.Second, left.OwnerOf(pair.First)));
        Assert.Null(new CheckOwners([]).OwnerOf(records[0]));
    }

    [Fact]
    public void A_replica_runs_the_checks_that_were_registered_at_it_and_no_others()
    {
        var entries = Enumerable.Range(0, 20).Select(static i => Entry($"consul/service/web/a/{i}/", "http://10.0.0.1/")).ToList();
        Assert.All(entries, static entry => Assert.Equal("a", new CheckOwners(["b", "c"]) { Replicas = ["a"] }.OwnerOf(entry)));
        Assert.All(entries, static entry => Assert.Equal("a", new CheckOwners(["a"]) { Replicas = ["b", "c"] }.OwnerOf(entry)));
    }

    [Theory]
    [InlineData("http://localhost:80/")]
    [InlineData("127.0.0.1:80")]
    [InlineData("[::1]:80/service")]
    public void A_check_of_localhost_belongs_to_the_member_where_it_was_registered(string target)
    {
        var entries = Enumerable.Range(0, 20).Select(i => Entry($"consul/service/web/a/{i}/", target)).ToList();
        Assert.All(entries, static entry => Assert.Equal("a", new CheckOwners(["a", "b", "c"]).OwnerOf(entry)));
        Assert.All(entries, static entry => Assert.Equal("b", new CheckOwners(["b"]).OwnerOf(entry)));
    }

    private static ServiceEntry Entry(string key, string target) => new(
        new ServiceRecord("1", "web", "a"), key,
        [new CheckEntry(
            new CheckDefinition("c", "c", CheckDefinition.HttpType, Interval: TimeSpan.FromSeconds(1), Target: target), "passing", "", default, null, 1, 1)],
        1, 1);
}
