using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Chaos.Tests;

/// <summary>Updates a running cluster from a release to this build.</summary>
[Heavy]
[SystemTier(Suite.Core)]
public sealed class UpdateTests(ITestOutputHelper output)
{
    [Fact]
    public Task Clients_lose_nothing_while_members_are_updated_one_by_one_and_one_goes_back() => UpdateAsync(ReleasedBuild.Latest, output);

    private static async Task UpdateAsync(string release, ITestOutputHelper output)
    {
        var report = await ChaosRun.RunAsync(new ChaosOptions
        {
            Build = await ReleasedBuild.AssemblyAsync(release),
            UpdateTo = KvServer.Assembly(),
            Time = TimeSpan.FromMinutes(5),                    // it ends with the update
            Round = TimeSpan.FromMinutes(5),
            Seed = TestSeeds.First,
            Workers = 3,                                       // more of them make a start take longer
            Pace = TimeSpan.FromMilliseconds(50),
            FillDisk = false,
            Log = output.WriteLine,
        });
        output.WriteLine(report.Summary());
        Assert.True(report.Violations.Count == 0, report.Summary());
        var round = Assert.Single(report.Rounds);
        Assert.Equal((4, 1, 2), (round.Faults["update"], round.Faults["go back"], round.Faults["restart"]));
        Assert.True(round.Known > 100, $"too little was done to prove anything: {round}");
    }

    /// <summary>The releases before the latest.</summary>
    [Heavy]
    [SystemTier(Suite.Releases)]
    public sealed class OlderReleases(ITestOutputHelper output)
    {
        [Theory]
        [InlineData(ReleasedBuild.LastWithoutReplicas)]
        [InlineData(ReleasedBuild.LastWithoutStatus)]
        [InlineData(ReleasedBuild.LastWithoutTenants)]
        [InlineData(ReleasedBuild.LastOfFormat1)]
        [InlineData(ReleasedBuild.First)]
        public Task Clients_lose_nothing_while_members_are_updated_one_by_one_and_one_goes_back(string release) => UpdateAsync(release, output);

        [Theory]
        [InlineData(ReleasedBuild.LastOfFormat1)]
        [InlineData(ReleasedBuild.First)]
        public async Task A_release_refuses_a_directory_of_format_2_and_changes_nothing(string release)
        {
            await using var server = KvServer.Prepare("one");
            var archive = Path.Combine(KvServer.Repository(), "tests", "Kv.Interop", "DataFormats", "format-2", "one.tar.gz");
            (await Command.RunAsync("tar", ["-xzf", archive, "-C", server.Scratch])).Succeeded();
            Directory.Move(Path.Combine(server.Scratch, "one"), server.DataDir);
            var files = new DataFiles(server.DataDir);
            var before = files.Digest();

            server.Build = await ReleasedBuild.AssemblyAsync(release);
            var refused = await Assert.ThrowsAsync<InvalidOperationException>(server.LaunchAsync);
            output.WriteLine(refused.Message);
            Assert.Contains("its format is 2, this program reads 1", refused.Message, StringComparison.Ordinal);
            Assert.Equal(before, files.Digest());
        }
    }
}
