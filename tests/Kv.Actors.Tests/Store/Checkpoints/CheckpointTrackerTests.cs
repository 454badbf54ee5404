using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

public sealed class CheckpointTrackerTests
{
    private readonly CheckpointTracker _ledger = new();

    [Fact]
    public void Events_are_deleted_once_two_checkpoints_are_newer()
    {
        Assert.Equal(default, Save(number: 100, index: 90));
        Assert.Equal(new CheckpointTracker.Obsolete(100, 90), Save(number: 200, index: 180));
        Assert.Equal(new CheckpointTracker.Obsolete(200, 180), Save(number: 300, index: 270));
    }

    /// <summary>Simulation, seed 1289: two checkpoints with the same number counted as two fallbacks.</summary>
    [Fact]
    public void A_checkpoint_with_the_same_number_replaces_the_last_and_releases_nothing()
    {
        Save(number: 100, index: 90);
        Save(number: 200, index: 180);
        Assert.Equal(default, Save(number: 200, index: 180));
        Assert.Equal(new CheckpointTracker.Obsolete(200, 180), Save(number: 300, index: 270));
    }

    [Fact]
    public void A_manifest_with_the_same_number_makes_the_last_checkpoint_the_fallback()
    {
        Save(number: 100, index: 90);
        Save(number: 200, index: 180);
        Assert.Equal(new CheckpointTracker.Obsolete(200, 180), Save(number: 200, index: 190, isManifest: true));
        Assert.Equal(new CheckpointTracker.Obsolete(200, 190), Save(number: 300, index: 270, isManifest: true));
    }

    [Fact]
    public void A_start_continues_from_the_checkpoint_that_it_loaded()
    {
        _ledger.Begin(100, new SnapshotMeta(90, 1, new ConfState([1])));
        Assert.Equal(new CheckpointTracker.Obsolete(100, 90), Save(number: 200, index: 180));
    }

    [Fact]
    public void A_log_with_a_hole_is_refused()
    {
        _ledger.Begin(100, SnapshotMeta.Empty);
        _ledger.Replayed(101);
        Assert.Contains("events 102 to 102 ", Assert.Throws<InvalidDataException>(() => _ledger.Replayed(103)).Message, StringComparison.Ordinal);
        _ledger.Require(101);
        Assert.Throws<InvalidDataException>(() => _ledger.Require(102));
        Assert.Throws<InvalidDataException>(() => new CheckpointTracker().Replayed(2));
        _ledger.Replayed(50);                              // the checkpoint holds it: nothing is missing
    }

    private CheckpointTracker.Obsolete Save(long number, ulong index, bool isManifest = false)
    {
        _ledger.Saving(new SnapshotMeta(index, 1, new ConfState([1])));
        return _ledger.Saved(number, isManifest);
    }
}
