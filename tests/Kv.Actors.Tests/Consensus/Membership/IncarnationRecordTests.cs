using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Io;
using Xunit;

namespace Kv.Actors.Tests.Membership;

/// <summary>Tests the record of a member's incarnations, and when it makes the member doubt its own data.</summary>
public sealed class IncarnationRecordTests
{
    private static readonly IncarnationRecord _first = IncarnationRecord.Next(null, new Incarnation(1000), 70, isFirst: true);

    [Fact]
    public void The_file_has_its_documented_layout()
    {
        var peers = ImmutableSortedDictionary<ulong, ImmutableArray<ulong>>.Empty.Add(0xab, [900]).Add(9, [700, 800]);
        var record = IncarnationRecord.Next(_first, new Incarnation(2000), 70, isFirst: false) with { Doubt = "why", Peers = peers };
        Assert.Equal(
            """{"runs":[1000,2000],"directory":70,"log":0,"doubt":"why","peers":{"9":[700,800],"ab":[900]}}""", Encoding.UTF8.GetString(record.ToJson()));
        Assert.Equal(record, IncarnationRecordJson.FromJson(record.ToJson()));
        Assert.Null(IncarnationRecordJson.FromJson(_first.ToJson()).Doubt);
        var file = new FileIdentity(1766577953715878741, 0);
        record = record with { LogFile = new FileIdentity(0, 17) };
        Assert.Equal(
            """{"file":[1766577953715878741,0],"runs":[1000,2000],"directory":70,"log":0,"log-file":[0,17],"doubt":"why","peers":{"9":[700,800],"ab":[900]}}""",
            Encoding.UTF8.GetString(record.ToJson(file)));
        Assert.Equal((record, file), (IncarnationRecordJson.FromJson(record.ToJson(file), out var found), found));
        record = _first with { LeastLogForVote = (3, 120), LossyTerm = 4, Fences = _first.Fences.Add(0xab, 1234) };
        Assert.Equal(
            """{"runs":[1000],"directory":70,"log":0,"least-log-for-vote":[3,120],"lossy-term":4,"fences":{"ab":1234},"peers":{}}""",
            Encoding.UTF8.GetString(record.ToJson()));
        Assert.Equal(record, IncarnationRecordJson.FromJson(record.ToJson()));
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{}")]
    [InlineData("""{"runs":[],"directory":70}""")]
    [InlineData("""{"runs":[0],"directory":70}""")]
    [InlineData("""{"runs":[2,1],"directory":70}""")]
    [InlineData("""{"runs":[-1],"directory":70}""")]
    [InlineData("""{"runs":[1],"directory":"70"}""")]
    [InlineData("""{"runs":[1]}""")]
    [InlineData("""{"runs":[1],"directory":70,"log":-1}""")]
    [InlineData("""{"runs":[1],"directory":70,"least-log-for-vote":[1]}""")]
    [InlineData("""{"runs":[1],"directory":70,"least-log-for-vote":[0,7]}""")]
    [InlineData("""{"runs":[1],"directory":70,"lossy-term":-1}""")]
    [InlineData("""{"runs":[1],"directory":70,"peers":{"x":[1]}}""")]
    [InlineData("""{"runs":[1],"directory":70,"peers":{"1":["1"]}}""")]
    [InlineData("""{"runs":[1],"directory":70,"peers":{"1":1}}""")]
    [InlineData("""{"runs":[1],"directory":70,"file":[1]}""")]
    [InlineData("""{"runs":[1],"directory":70,"log-file":[1,-1]}""")]
    [InlineData("""{"runs":[1],"directory":70}{}""")]
    public void Anything_else_is_refused(string json) => Assert.ThrowsAny<JsonException>(() => IncarnationRecordJson.FromJson(Encoding.UTF8.GetBytes(json)));

    [Fact]
    public void Run_numbers_increase_even_when_the_clock_was_set_back()
    {
        Assert.Equal((ulong[])[1000, 2000], IncarnationRecord.Next(_first, new Incarnation(2000), 70, isFirst: false).Incarnations);
        var behind = IncarnationRecord.Next(_first, new Incarnation(10), 70, isFirst: false);
        Assert.True(behind.Current.Value > 1000 + 1_000_000);
        Assert.True(IncarnationRecord.Next(behind, behind.Current, 70, isFirst: false).Current.Value > behind.Current.Value);
    }

    /// <summary>Regression: a repeated number hid that the disk had been rolled back.</summary>
    [Fact]
    public void A_run_on_a_restored_image_differs_from_the_forgotten_run_even_with_the_clock_set_back()
    {
        var forgotten = IncarnationRecord.Next(_first, new Incarnation(10), 70, isFirst: false);
        Assert.NotEqual(forgotten.Current, IncarnationRecord.Next(_first, new Incarnation(11), 70, isFirst: false).Current);
    }

    [Fact]
    public void The_latest_runs_are_remembered()
    {
        var record = Enumerable.Range(2, IncarnationRecord.MaxIncarnations + 9)
            .Aggregate(_first, static (last, start) => IncarnationRecord.Next(last, new Incarnation((ulong)start * 1000), 70, isFirst: false));
        Assert.Equal(IncarnationRecord.MaxIncarnations, record.Incarnations.Length);
        Assert.Equal((IncarnationRecord.MaxIncarnations + 10) * 1000UL, record.Current.Value);
    }

    [Fact]
    public void A_directory_made_at_another_time_is_a_copy_and_the_doubt_lasts_until_it_is_cleared()
    {
        Assert.Null(IncarnationRecord.Next(_first, new Incarnation(2000), 70, isFirst: false).Doubt);
        var copied = IncarnationRecord.Next(_first, new Incarnation(2000), 71, isFirst: false);
        Assert.Contains("copied", copied.Doubt, StringComparison.Ordinal);
        var again = IncarnationRecord.Next(copied, new Incarnation(3000), 71, isFirst: false);
        Assert.Equal(copied.Doubt, again.Doubt);
        Assert.Null(IncarnationRecord.Next(again with { Doubt = null }, new Incarnation(4000), 71, isFirst: false).Doubt);
    }

    [Fact]
    public void Without_a_record_only_a_brand_new_member_is_free_of_doubt()
    {
        Assert.Null(_first.Doubt);
        Assert.Contains("missing", IncarnationRecord.Next(null, new Incarnation(1000), 70, isFirst: false).Doubt, StringComparison.Ordinal);
        Assert.Null(IncarnationRecord.Next(_first, new Incarnation(2000), 71, isFirst: true).Doubt);
    }
}
