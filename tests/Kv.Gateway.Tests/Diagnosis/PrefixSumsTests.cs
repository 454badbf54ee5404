using System.Globalization;
using System.Text;
using Kv.Actors.Model;
using Kv.Gateway.Diagnosis;
using Xunit;

namespace Kv.Gateway.Tests.Diagnosis;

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

    [Theory]
    [InlineData("big=900 config/app/a=30 consul/kv/a=20 locks/m/1=1", "config/ consul/ locks/")]
    [InlineData("a/x/1=40 b/y/1=35 c/1=25", "a/ b/ c/")]
    [InlineData("/registry/events/a=20 /registry/pods/a=70 other/a=10", "/ other/ /registry/pods/ /registry/events/")]
    [InlineData("a=1 b=2", "")]
    [InlineData("a/1=1 b/1=2 c/1=3 d/1=4 e/1=5 f/1=6 g/1=7 h/1=8 i/1=9 j/1=10 k/1=11 l/1=1", "k/ j/ i/ h/ g/ f/ e/ d/ c/ b/")]
    public void The_overview_has_the_top_level_folders_and_never_the_root(string keys, string folders)
    {
        var sums = new PrefixSums();
        foreach (var pair in keys.Split(' ').Select(static key => key.Split('=')))
        {
            sums.Add(Encoding.ASCII.GetBytes(pair[0]), long.Parse(pair[1], CultureInfo.InvariantCulture));
        }

        Assert.Equal(folders, string.Join(' ', sums.Overview(10).Select(static folder => Encoding.ASCII.GetString(folder.Prefix))));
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
