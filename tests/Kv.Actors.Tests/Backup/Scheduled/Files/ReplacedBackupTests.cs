using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Xunit;
using static Kv.Actors.Tests.Backups.BackupBench;

namespace Kv.Actors.Tests.Backups;

/// <summary>Tests which later states of a lineage its successor replaces.</summary>
public class ReplacedBackupTests
{
    private const long Second = 1000, Hour = 3600 * Second;

    private static readonly StoredBackup _seen = new("", Revision: 5, Bootstrapped(1), MemberSet.Empty) { Index = 10, AppliedAt = Hour };
    private static readonly Lineage _successor = new(2, LineageOrigin.Restore, 0) { CreatedAt = 3 * Hour };

    [Theory]
    [InlineData(-Hour, Second, false)]                         // the restoring member's clock is behind
    [InlineData(10 * Second, 9 * Second, true)]                // applied before the restore looked, and uploaded after it
    [InlineData(10 * Second, 11 * Second, false)]
    [InlineData(Hour, 61 * Second, false)]                     // that clock may be ahead
    public void An_entry_that_a_restore_has_not_seen_is_replaced_only_if_it_was_about_to_be_uploaded(long lookedAfter, long appliedAfter, bool isReplaced)
    {
        var successor = BackupHistory.GiveUp(_successor, [_seen], Hour + lookedAfter);
        Assert.True(_seen.IsReplacedBy(successor));
        Assert.Equal(isReplaced, EntryAt(Hour + appliedAfter).IsReplacedBy(successor));
    }

    [Fact]
    public void A_restore_over_a_member_s_own_data_replaces_entries_until_the_new_cluster_serves()
    {
        var successor = BackupHistory.GiveUp(_successor, [_seen], Hour).Replacing(_seen.Lineage, _seen.Revision);
        Assert.True(EntryAt(2 * Hour).IsReplacedBy(successor));
        Assert.False(EntryAt(4 * Hour).IsReplacedBy(successor));
        Assert.False((EntryAt(2 * Hour) with { Revision = 6 }).IsReplacedBy(successor));
    }

    [Fact]
    public void A_fork_of_release_0_2_0_replaces_the_entries_before_the_creation_of_its_lineage()
    {
        var successor = _successor.Replacing(_seen.Lineage, _seen.Revision);
        var descendant = Restored(3, successor) with { CreatedAt = 5 * Hour };
        Assert.All([successor, descendant], static lineage =>
        {
            Assert.True(EntryAt(2 * Hour).IsReplacedBy(lineage));
            Assert.False(EntryAt(4 * Hour).IsReplacedBy(lineage));
        });

        var file = _seen with { AppliedAt = null, Name = new BackupFile(default, DateTime.UnixEpoch.AddHours(4), _seen.Revision) };
        Assert.True(file.IsReplacedBy(successor));
    }

    private static StoredBackup EntryAt(long time) => _seen with { Index = _seen.Index + 1, AppliedAt = time };
}
