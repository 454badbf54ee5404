using System.Text;
using Kv.Actors.Model;
using Kv.Gateway.Ui;
using Xunit;

namespace Kv.Gateway.Tests.Ui;

public sealed class PrefixSumsTests
{
    [Fact]
    public void A_folder_is_replaced_by_its_heavy_subfolders()
    {
        var sums = new PrefixSums();
        foreach (var (key, weight) in new[]
        {
            ("/registry/events/a", 10), ("/registry/events/b", 10), ("/registry/leases/a", 5),
            ("/registry/pods/default/a", 30), ("/registry/pods/system/a", 5), ("config", 1),
        })
        {
            sums.Add(Encoding.ASCII.GetBytes(key), weight);
        }

        Assert.Equal(
            ["/registry/pods/default/ 1 30", "/registry/events/ 2 20", "/registry/leases/ 1 5", "/registry/pods/system/ 1 5"],
            sums.Heaviest(10).Select(static folder => $"{Encoding.ASCII.GetString(folder.Prefix)} {folder.Keys} {folder.Weight}"));
    }

    /// <summary>With more folders than its capacity, it still finds the heavy ones with their full sums.</summary>
    [Fact]
    public void Many_small_folders_displace_no_heavy_folder()
    {
        var (sums, random) = (new PrefixSums(), new Prng(5));
        var keys = Enumerable.Range(0, 20_000).Select(i => $"{i:00000}/x")
            .Concat(Enumerable.Range(0, 9000).Select(i => $"{random.NextInt(3) * 7000:00000}/heavy/{i}")).Order(StringComparer.Ordinal).ToList();
        keys.ForEach(key => sums.Add(Encoding.ASCII.GetBytes(key), 1));
        Assert.Equal("", Assert.Single(sums.Heaviest(10).Select(static folder => Encoding.ASCII.GetString(folder.Prefix))));   // most of it is in none of them

        var heavy = new PrefixSums();
        keys.ForEach(key => heavy.Add(Encoding.ASCII.GetBytes(key), key.Contains("heavy", StringComparison.Ordinal) ? 100 : 1));
        Assert.Equal(
            ["00000/heavy/", "07000/heavy/", "14000/heavy/"],
            heavy.Heaviest(10).Select(static folder => Encoding.ASCII.GetString(folder.Prefix)).Order(StringComparer.Ordinal));
        Assert.Equal(9000, heavy.Heaviest(10).Sum(static folder => folder.Keys));
    }
}
