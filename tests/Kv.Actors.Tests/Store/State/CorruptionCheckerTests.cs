using Kv.Actors.Model;
using Kv.Actors.State;
using Xunit;

namespace Kv.Actors.Tests.State;

/// <summary>etcd's rules for members whose hashes differ.</summary>
public sealed class CorruptionCheckerTests
{
    [Fact]
    public void At_a_start_only_hashes_of_one_compact_revision_are_compared()
    {
        var own = new KvHash(1, 5, 10);
        Assert.Empty(CorruptionChecker.FindConflicts(own, [Member(2, 1), Member(3, 9, compacted: 6)]));
        Assert.Equal([Member(3, 9)], CorruptionChecker.FindConflicts(own, [Member(2, 1), Member(3, 9)]));
    }

    [Fact]
    public void A_leader_detects_members_that_differ_or_are_ahead_and_its_own_conflicting_hashes()
    {
        var before = Member(1, 7);
        var after = Member(1, 8, revision: 12);
        Assert.Null(CorruptionChecker.FindCorrupt(before, after, [Member(2, 7), Member(3, 9, compacted: 4)]));
        Assert.Equal(new NodeId(3), CorruptionChecker.FindCorrupt(before, after, [Member(2, 7), Member(3, 9)]));
        Assert.Equal(new NodeId(2), CorruptionChecker.FindCorrupt(before, after, [Member(2, 7, current: 13)]));
        Assert.Equal(new NodeId(2), CorruptionChecker.FindCorrupt(before, after, [Member(2, 7, compacted: 6)]));
        Assert.Equal(new NodeId(1), CorruptionChecker.FindCorrupt(before, Member(1, 8), []));
    }

    [Theory]
    [InlineData("7 7 7", "", true)]
    [InlineData("7 7 -", "", false)]
    [InlineData("7 7 9", "3", true)]
    [InlineData("9 7 7", "1", true)]
    [InlineData("7 9 -", "0", true)]
    [InlineData("1 2 3", "0", true)]
    [InlineData("7 7 7 8 9", "4,5", true)]
    public void The_majority_hash_of_a_compaction_is_correct(string hashes, string deviating, bool isComplete)
    {
        var members = hashes.Split(' ');
        var answered = members.Select(static (hash, i) => (Hash: hash, Id: i + 1)).Where(static member => member.Hash != "-")
            .Select(static member => Member(member.Id, uint.Parse(member.Hash))).ToList();
        var found = CorruptionChecker.FindDeviating(answered[0], answered.Skip(1), members.Length, out var complete);
        Assert.Equal((deviating, isComplete), (string.Join(',', found.Select(static id => $"{id.Value}").Order()), complete));
    }

    /// <summary>Members 4 and 5 are learners.</summary>
    [Theory]
    [InlineData("7 7 7", 3, "")]
    [InlineData("7 7 -", 3, "")]
    [InlineData("7 - -", 3, null)]
    [InlineData("7 9 7", 3, "2")]
    [InlineData("9 7 7", 3, "1")]
    [InlineData("7 9 -", 3, "0")]
    [InlineData("7 9", 2, "0")]
    [InlineData("7 8 9", 3, "0")]
    [InlineData("7 - - 7 7", 3, null)]
    [InlineData("7 - 7 9", 3, "4")]
    [InlineData("7 - - 9 9", 1, "4,5")]
    public void Most_voters_are_right_about_a_slice_of_keys(string hashes, int voters, string? outvoted)
    {
        var compared = hashes.Split(' ').Select(static (hash, i) => (Hash: hash, Id: (ulong)i + 1)).Where(static member => member.Hash != "-")
            .Select(static member => (new NodeId(member.Id), uint.Parse(member.Hash), member.Id < 4)).ToList();
        Assert.Equal(
            outvoted, CorruptionChecker.FindOutvoted(compared, voters) is { } found ? string.Join(',', found.Select(static id => $"{id.Value}")) : null);
    }

    private static MemberHash Member(int id, uint hash, long compacted = 5, long revision = 10, long current = 10) =>
        new(new NodeId((ulong)id), new KvHash(hash, compacted, revision), current);
}
