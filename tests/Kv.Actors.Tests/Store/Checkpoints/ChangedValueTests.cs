using System.Runtime.InteropServices;
using Kv.Actors.Apply;
using Kv.Actors.Peers;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>A value that has changed in the store's memory reaches no checkpoint or snapshot, from which it could spread to other members.</summary>
public sealed class ChangedValueTests
{
    private const string Message = "the value that was put at revision 2 has changed in memory";

    private readonly SegmentMember _member = new();

    [Theory]
    [InlineData(DataVersion.HasSegments)]
    [InlineData(DataVersion.HasSegments - 1)]
    public void A_checkpoint_stops_the_member_and_its_next_start_has_the_right_value(int version)
    {
        _member.Version = version;
        _member.Put(5);
        ChangeFirstValue();

        AssertCheckpointStopsMember();
        Assert.Empty(_member.Saved);
        AssertRestartRepairs();
    }

    [Fact]
    public void A_value_that_was_loaded_from_a_segment_is_verified_when_that_segment_is_rewritten()
    {
        _member.Put(9);
        _member.Save();
        _member.Start();
        ChangeFirstValue();
        _member.Segments.ReportDamage(_member.Files(".kvseg")[0]);

        AssertCheckpointStopsMember();
        AssertRestartRepairs();
    }

    [Fact]
    public void A_snapshot_for_a_member_of_format_1_stops_the_member()
    {
        _member.Put(5);
        ChangeFirstValue();
        var source = SnapshotSource.Create(_member.State.Snapshots, [1], _member.Root);

        var failure = Assert.ThrowsAny<IOException>(() => source.Write(_member.Root, static () => { }, _member.Segments.Values));
        source.Delete();
        Assert.StartsWith(Message, failure.Message, StringComparison.Ordinal);
        Assert.Same(failure, Assert.Single(_member.ReadFailures));
    }

    [Fact]
    public void A_backup_and_a_snapshot_for_a_client_stop_the_member()
    {
        _member.Put(5);
        ChangeFirstValue();
        var database = ExportedDatabase.Of(_member.Root, _member.ReadFailures.Add);

        var backup = Assert.ThrowsAny<IOException>(() => database.WriteTo(new BoltWriter(Stream.Null)));
        var snapshot = Assert.ThrowsAny<IOException>(() => database.Pieces(database.Measure(), pieceBytes: 4096).Count());
        Assert.StartsWith(Message, backup.Message, StringComparison.Ordinal);
        Assert.StartsWith(Message, snapshot.Message, StringComparison.Ordinal);
        Assert.Equal<Exception>([backup, snapshot], _member.ReadFailures);
    }

    private void ChangeFirstValue()
    {
        var value = _member.Root.Kv.Get("k0"u8)!.ReadValue();
        MemoryMarshal.AsMemory(value).Span[0] ^= 1;
    }

    private void AssertCheckpointStopsMember()
    {
        var failure = Assert.ThrowsAny<IOException>(() => _member.Save());
        Assert.StartsWith(Message, failure.Message, StringComparison.Ordinal);
        Assert.Same(failure, Assert.Single(_member.ReadFailures));
    }

    private void AssertRestartRepairs()
    {
        _member.ReadFailures.Clear();
        _member.Start();
        _member.Save();
        _member.Start();
        _member.AssertWhole();
    }
}
