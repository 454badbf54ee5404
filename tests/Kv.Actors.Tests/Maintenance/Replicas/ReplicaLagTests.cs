using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Replicas;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Replicas;

public sealed class ReplicaLagTests
{
    private const string FilePath = "data/member/kvactors-replica";

    private static readonly NodeId _member = new(0x8211f1d0f64f3269);

    private readonly SimDisk _disk = new(1);

    public ReplicaLagTests()
    {
        _disk.CreateDirectory("data");
        _disk.CreateDirectory("data/member");
    }

    [Fact]
    public void The_data_is_as_old_as_the_last_question_whose_answer_is_applied()
    {
        var lag = new ReplicaLag();
        ReplicaLag.Point[] points = [new(50, new MonotonicTime(10)), new(90, new MonotonicTime(11)), new(90, new MonotonicTime(12))];
        Array.ForEach(points, lag.Add);

        Assert.Null(lag.Reached(49));
        Assert.Equal(points[0], lag.Reached(89));
        Assert.Equal(points[2], lag.Reached(90));
    }

    [Fact]
    public void The_file_has_one_line_and_belongs_to_one_member()
    {
        var file = new ReplicaFile(5012, DateTimeOffset.FromUnixTimeMilliseconds(1_799_133_772_000));
        Assert.Null(ReplicaFile.TryRead(_disk, "data", _member));

        file.Write(_disk, "data", _member);

        Assert.Equal("1 8211f1d0f64f3269 5012 1799133772000\n", Encoding.UTF8.GetString(SmallFile.Read(_disk, FilePath)));
        Assert.Equal(file, ReplicaFile.TryRead(_disk, "data", _member));
        Assert.Null(ReplicaFile.TryRead(_disk, "data", new NodeId(7)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("2 8211f1d0f64f3269 5012 1799133772000")]
    [InlineData("1 8211f1d0f64f3269 5012")]
    [InlineData("1 8211f1d0f64f3269 -1 1799133772000")]
    [InlineData("1 8211f1d0f64f3269 5012 999999999999999999")]
    [InlineData("\0\0\0\0")]
    public void A_damaged_file_leaves_the_age_unknown(string content)
    {
        SmallFile.Write(_disk, FilePath, Encoding.UTF8.GetBytes(content));
        Assert.Null(ReplicaFile.TryRead(_disk, "data", _member));
    }
}
