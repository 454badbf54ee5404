using Kv.Actors.Membership;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Membership;

/// <summary>Members are letters: upper case for one that has served, lower case for one that is only listed.</summary>
public sealed class LineageConflictTests
{
    private static readonly Lineage _old = Lineage.Empty with { Id = 10, CreatedAt = 2000 };

    [Theory]
    [InlineData("Bootstrap", "A", 'A', "ABC", 'B', true)]                  // a grown cluster's first member has lost its volume
    [InlineData("Bootstrap", "ABc", 'A', "ABC", 'C', true)]                // two of three have lost theirs
    [InlineData("Bootstrap", "ABC", 'A', "ABCDE", 'D', true)]
    [InlineData("RestoreAtStart", "A", 'A', "ABC", 'B', true)]             // a flag that was left in place
    [InlineData("RestoreAtStart", "ABc", 'A', "ABC", 'C', false)]          // a stale member
    [InlineData("Restore", "ABc", 'A', "ABC", 'C', false)]
    [InlineData("Forced", "A", 'A', "ABC", 'B', false)]
    public void One_side_stops_although_the_newer_one_has_the_earlier_date(
        string origin, string newMembers, char newSelf, string oldMembers, char oldSelf, bool newerStops)
    {
        var lineage = new Lineage(20, Enum.Parse<LineageOrigin>(origin), 5) { CreatedAt = 1000 };
        var (newer, older) = (Side(origin == "Bootstrap" ? lineage : lineage.Replacing(_old), newMembers, newSelf), Side(_old, oldMembers, oldSelf));
        Assert.Equal((newerStops, !newerStops), (LineageConflict.MustStop(newer, older), LineageConflict.MustStop(older, newer)));
    }

    [Fact]
    public void An_old_volume_does_not_stop_a_cluster_in_which_its_address_has_served()
    {
        var (newer, older) = (Side(Lineage.Empty with { Id = 20, CreatedAt = 3000 }, "ABC", 'A'), Side(_old, "ABC", 'C'));
        Assert.Equal((false, true), (LineageConflict.MustStop(newer, older), LineageConflict.MustStop(older, newer)));
    }

    /// <summary>The flag of an earlier recovery is still in the settings, and a volume from before it is mounted.</summary>
    [Fact]
    public void A_member_that_is_forced_from_older_data_does_not_stop_the_cluster_that_runs()
    {
        var running = Side(new Lineage(20, LineageOrigin.Forced, 5).Replacing(_old), "ABC", 'B');
        var forced = Side(new Lineage(30, LineageOrigin.Forced, 6).Replacing(_old), "A", 'A');
        Assert.Equal((false, true), (LineageConflict.MustStop(running, forced), LineageConflict.MustStop(forced, running)));
    }

    /// <summary>The others have lost their volumes, and started empty before the operator recovered the last member with data.</summary>
    [Theory]
    [InlineData("ABc", 'C', 1000)]
    [InlineData("ABc", 'C', 4000)]
    [InlineData("ABCde", 'E', 4000)]
    public void An_empty_bootstrap_does_not_stop_the_forced_member_that_it_started_without(string emptyMembers, char survivor, long forcedAt)
    {
        var empty = Side(Lineage.Empty with { Id = 20, CreatedAt = 3000 }, emptyMembers, 'A');
        var forced = Side(new Lineage(30, LineageOrigin.Forced, 6) { CreatedAt = forcedAt }.Replacing(_old), $"{survivor}", survivor);
        Assert.Equal((true, false), (LineageConflict.MustStop(empty, forced), LineageConflict.MustStop(forced, empty)));
    }

    [Fact]
    public void A_forced_old_volume_does_not_stop_a_bootstrap_in_which_its_address_has_served()
    {
        var running = Side(Lineage.Empty with { Id = 20, CreatedAt = 3000 }, "ABC", 'A');
        var forced = Side(new Lineage(30, LineageOrigin.Forced, 6) { CreatedAt = 4000 }.Replacing(_old), "C", 'C');
        Assert.Equal((false, true), (LineageConflict.MustStop(running, forced), LineageConflict.MustStop(forced, running)));
    }

    [Fact]
    public void Only_pending_restores_of_different_states_get_the_advice_to_choose_one_backup()
    {
        var restored = new Lineage(0, LineageOrigin.RestoreAtStart, 5);
        Assert.True(LineageConflict.AreDifferentRestores(restored, new Lineage(0, LineageOrigin.Restore, 6)));
        Assert.False(LineageConflict.AreDifferentRestores(restored, restored));
        Assert.False(LineageConflict.AreDifferentRestores(restored, new Lineage(20, LineageOrigin.Restore, 6)));
        Assert.False(LineageConflict.AreDifferentRestores(restored, Lineage.Empty));
    }

    [Fact]
    public void A_forced_test_copy_on_other_ports_stops_nobody()
    {
        var copy = new LineageSide(new Lineage(20, LineageOrigin.Forced, 5).Replacing(_old), Member('X') with { Id = Member('A').Id }, [Member('A')]);
        Assert.All("ABC", self => Assert.False(LineageConflict.Exists(Side(_old, "ABC", self), copy)));
    }

    [Fact]
    public void A_pending_lineage_stops_nobody() =>
        Assert.False(LineageConflict.MustStop(Side(_old, "ABC", 'B'), Side(new Lineage(0, LineageOrigin.Restore, 5).Replacing(_old), "abc", 'A')));

    [Fact]
    public void Exactly_one_side_of_any_conflict_stops()
    {
        var (random, conflicts) = (new Prng(37), 0);
        for (var i = 0; i < 5000; i++)
        {
            var a = Draw(1);
            var b = Draw(2);
            b = random.NextBool(0.4) ? b with { Lineage = b.Lineage.Replacing(a.Lineage) } : b;
            var exists = LineageConflict.Exists(a, b);
            conflicts += exists ? 1 : 0;
            Assert.True((LineageConflict.MustStop(a, b) ? 1 : 0) + (LineageConflict.MustStop(b, a) ? 1 : 0) == (exists ? 1 : 0), $"draw {i}");
        }

        Assert.True(conflicts > 1000);

        LineageSide Draw(ulong id)
        {
            var self = (char)('A' + random.NextInt(5));
            var members = string.Concat(
                "ABCDE".Where(name => name == self || random.NextBool(0.5)).Select(name => random.NextBool(0.7) ? name : char.ToLowerInvariant(name)));
            return Side(new Lineage(id, (LineageOrigin)random.NextInt(5), 5) { CreatedAt = random.NextInt(3) }, members, self);
        }
    }

    private static LineageSide Side(Lineage lineage, string members, char self) => new(lineage, Member(self), [.. members.Select(Member)]);

    private static ClusterMember Member(char name) =>
        new(
            new NodeId(char.ToUpperInvariant(name)), $"{name}", [$"http://{char.ToLowerInvariant(name)}:2380"],
            char.IsUpper(name) ? ["http://client"] : [], IsLearner: false);
}
