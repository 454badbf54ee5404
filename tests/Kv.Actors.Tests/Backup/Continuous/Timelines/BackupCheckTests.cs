using System.Text;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests the stored form of checks, which later releases must read.</summary>
public class BackupCheckTests
{
    private const string Stored =
        """{"verified":{"position":{"index":9,"election":2,"revision":5,"time":70},"base":"bases/b","completeAt":80,"readAt":60},"notDeleted":"locked"}""";

    [Fact]
    public void A_check_has_a_fixed_name_and_content()
    {
        var check = new BackupCheck(new VerifiedPoint(new BackupPosition(9, 2, 5, 70), "bases/b", 80, 60), NotDeleted: "locked");
        var stored = new CheckObject(0x1001, 0x50, new NodeId(0xab));

        Assert.Equal(Stored, Encoding.UTF8.GetString(check.ToBytes()));
        Assert.Equal(check, BackupCheck.Parse(Encoding.UTF8.GetBytes(Stored)));
        Assert.Equal("checks/0000000000001/0000000000001001-50-ab.kvcheck", stored.Name);
        Assert.Equal(stored, CheckObject.TryParse(stored.Name));
    }

    [Fact]
    public void Fields_of_later_releases_are_ignored() => Assert.Equal(new BackupCheck(Problem: "p"), BackupCheck.Parse("""{"later":[1],"problem":"p"}"""u8));

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("""{"verified":{}}""")]
    [InlineData("""{"verified":{"position":{},"base":null,"completeAt":1,"readAt":1}}""")]
    public void A_malformed_check_is_refused(string payload) =>
        Assert.Throws<InvalidDataException>(() => BackupCheck.Parse(Encoding.UTF8.GetBytes(payload)));
}
