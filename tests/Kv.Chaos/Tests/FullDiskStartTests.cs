using Kv.Chaos.Faults;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Chaos.Tests;

[SystemTier(Suite.Core)]
public sealed class FullDiskStartTests
{
    [Fact]
    public async Task A_refused_start_is_a_violation_unless_its_error_was_expected()
    {
        Prerequisites.Require("small-disk");
        await using var cluster = new ProcessCluster(1);
        var member = cluster[0];
        var mountPoint = Directory.CreateDirectory(Path.Combine(member.Scratch, "small"));
        member.Disk = await SmallDisk.MountAsync(mountPoint.FullName, megabytes: 256);
        await member.LaunchAsync();
        await member.KillAsync();
        member.Disk.Fill();

        Assert.Equal(0, await CountViolationsAfterStartAsync(member, Nemesis.NoSpace));
        Assert.Equal(1, await CountViolationsAfterStartAsync(member, "another error"));
        Assert.Equal(2, await CountViolationsAfterStartAsync(member, expectedError: null));

        member.Disk.Free();
        await member.LaunchAsync();
    }

    private static async Task<int> CountViolationsAfterStartAsync(KvServer member, string? expectedError)
    {
        member.ExpectedError = expectedError;
        member.EnsureStarted();
        await member.EndAsync();
        return member.UnexpectedExits.Count();
    }
}
