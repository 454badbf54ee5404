using System.Text;
using Kv.Actors.Apply;
using Kv.Actors.Bootstrap;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

public class ReleaseFileTests
{
    private readonly SimDisk _disk = new(1);

    public ReleaseFileTests() => _disk.CreateDirectory("data/member");

    [Fact]
    public void An_older_program_reports_which_release_the_data_needs()
    {
        SmallFile.Write(_disk, "data/member/kvactors-release", Encoding.UTF8.GetBytes($"{DataVersion.Latest + 1} 9.8.7\n"));
        var refused = Assert.Throws<InvalidDataException>(() => ReleaseFile.Check(_disk, "data"));
        Assert.Contains("need kvactors 9.8.7 or later", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_program_that_wrote_it_and_a_new_directory_pass()
    {
        ReleaseFile.Check(_disk, "data");
        ReleaseFile.Write(_disk, "data", DataVersion.Latest);
        ReleaseFile.Check(_disk, "data");
        Assert.Equal(
            $"{DataVersion.Latest} {DataVersion.FirstReleaseOf(DataVersion.Latest)}\n",
            Encoding.UTF8.GetString(SmallFile.Read(_disk, "data/member/kvactors-release")));
    }
}
