using System.Buffers;
using Kv.Persistence.Journal;
using Kv.Persistence.Tests.Wal;
using Kv.Persistence.Wal;
using Kv.Testing;

namespace Kv.Persistence.Tests.Journal;

/// <summary>Tests a journal with the events 1 to 40 in several segments, each followed by an event of another persistence id.</summary>
public sealed class JournalSalvageTests
{
    private const int Count = 40;
    private static readonly WalOptions _options = WalFixture.Small with { NewLogId = new Guid("5a1fa9e0-0000-0000-0000-000000000001") };
    private readonly SimDisk _disk = new(1);
    private readonly List<WalPosition> _positions = [];

    public JournalSalvageTests()
    {
        using var journal = JournalLog.Open(_disk, WalFixture.Directory, _options);
        for (var number = 1; number <= Count; number++)
        {
            _positions.Add(Append(journal, "a", number));
            Append(journal, "b", number);
        }
    }

    private JournalSalvage Salvage => new(_disk, WalFixture.Directory, WalFixture.Small, "a", _options.NewLogId);

    [Theory]
    [InlineData(new[] { 3 }, 3, 3, 40, true)]
    [InlineData(new[] { 3 }, 40, 3, 40, true)]
    [InlineData(new[] { 3 }, 2, 0, 2, false)]
    [InlineData(new[] { 3 }, 0, 0, 2, false)]
    [InlineData(new[] { 1, 9, 30 }, 20, 9, 29, false)]
    [InlineData(new[] { 3, 40 }, 20, 3, 39, false)]
    public void The_intact_events_around_the_checkpoint_are_kept(int[] damaged, long checkpoint, long after, long last, bool isComplete)
    {
        foreach (var number in damaged)
        {
            Zero(_positions[number - 1].Sequence, _positions[number - 1].Offset + 100, bytes: 50);
        }

        var found = Salvage.Find(checkpoint);
        Assert.Equal(new JournalSalvage.Events(after, last, isComplete), found);
        AssertKeeps(found!.Value);
    }

    [Fact]
    public void Nothing_is_kept_if_the_events_on_both_sides_of_the_checkpoint_are_damaged()
    {
        Zero(_positions[9].Sequence, _positions[9].Offset + 100, bytes: 50);
        Zero(_positions[10].Sequence, _positions[10].Offset + 100, bytes: 50);
        Assert.Null(Salvage.Find(checkpoint: 10));
    }

    [Fact]
    public void A_missing_segment_costs_events_only_after_the_checkpoint()
    {
        _disk.Delete(WalDirectory.SegmentPath(WalFixture.Directory, 2));
        Assert.True(Salvage.Find(checkpoint: Count - 1)?.IsComplete);

        _disk.Delete(WalDirectory.SegmentPath(WalFixture.Directory, _positions[^1].Sequence));
        var lastLeft = _positions.FindLastIndex(position => position.Sequence < _positions[^1].Sequence) + 1;
        var found = Salvage.Find(checkpoint: lastLeft)!.Value;
        Assert.Equal((lastLeft, false), (found.Last, found.IsComplete));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_damaged_header_of_a_segment_costs_no_event(long sequence)
    {
        Zero(sequence, offset: 0, SegmentHeader.Bytes);
        var found = Salvage.Find(checkpoint: 0);
        Assert.Equal(new JournalSalvage.Events(0, Count, IsComplete: true), found);
        AssertKeeps(found!.Value);
    }

    /// <summary>The cut is between two records, so only the size in the header shows it.</summary>
    [Fact]
    public void A_truncated_segment_is_read_up_to_its_end()
    {
        var cut = _positions.FindLast(position => position.Sequence == _positions[^1].Sequence - 1);
        var path = WalDirectory.SegmentPath(WalFixture.Directory, cut.Sequence);
        _disk.Overwrite(path, _disk.ReadAll(path)[..(int)cut.Offset]);
        foreach (var later in WalDirectory.Segments(_disk, WalFixture.Directory).Where(sequence => sequence > cut.Sequence))
        {
            _disk.Delete(WalDirectory.SegmentPath(WalFixture.Directory, later));
        }

        Assert.Equal(new JournalSalvage.Events(0, _positions.IndexOf(cut), IsComplete: false), Salvage.Find(checkpoint: 0));
    }

    /// <summary>The zeros begin between two records, so only the record of the synced end shows them.</summary>
    [Fact]
    public void A_log_with_a_wiped_end_is_read_up_to_it_and_is_incomplete()
    {
        var cut = _positions[^1];
        Zero(cut.Sequence, cut.Offset, (int)(_options.SegmentBytes - cut.Offset));
        foreach (var later in WalDirectory.Segments(_disk, WalFixture.Directory).Where(sequence => sequence > cut.Sequence))
        {
            _disk.Delete(WalDirectory.SegmentPath(WalFixture.Directory, later));
        }

        var found = Salvage.Find(checkpoint: 0);
        Assert.Equal(new JournalSalvage.Events(0, Count - 1, IsComplete: false), found);
        AssertKeeps(found!.Value);
    }

    [Fact]
    public void Segments_of_another_log_are_not_read()
    {
        var other = new JournalSalvage(_disk, WalFixture.Directory, _options, "a", Guid.AllBitsSet);
        Assert.Null(other.Find(checkpoint: 0));
    }

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 40)];

    /// <summary>The damage also hits headers of records and segments.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Damage_anywhere_before_the_checkpoint_costs_no_later_event(int seed)
    {
        const int Checkpoint = 30;
        var random = new Random(seed);
        var sequence = random.NextInt64(1, _positions[Checkpoint - 1].Sequence - 1);
        var length = _disk.ReadAll(WalDirectory.SegmentPath(WalFixture.Directory, sequence)).Length;
        var offset = random.Next(length);
        Zero(sequence, offset, Math.Min(random.Next(1, 1024), length - offset));

        var found = Salvage.Find(Checkpoint)!.Value;
        Assert.Equal((Count, true), (found.Last, found.IsComplete));
        AssertKeeps(found);
    }

    /// <summary>Blocks instead of awaiting, because a continuation may run on the log's own thread, which cannot close the log.</summary>
    private static WalPosition Append(JournalLog journal, string persistenceId, int number)
    {
        var record = new ArrayBufferWriter<byte>();
        JournalFrame.WriteRecordStart(record, persistenceId);
        new JournalFrame(number, 0, 1, "", "", "").Write(record, WalFixture.Payload(number, 500));
        return journal.Wal.AppendAsync(JournalRecordType.Events, record.WrittenSpan).AsTask().GetAwaiter().GetResult();
    }

    private void Zero(long sequence, long offset, int bytes)
    {
        var path = WalDirectory.SegmentPath(WalFixture.Directory, sequence);
        var content = _disk.ReadAll(path);
        content.AsSpan((int)offset, bytes).Clear();
        _disk.Overwrite(path, content);
    }

    private void AssertKeeps(JournalSalvage.Events events)
    {
        Salvage.Keep(events);
        using var journal = JournalLog.Open(_disk, WalFixture.Directory, _options with { Existing = _options.NewLogId });
        var next = events.After + 1;
        journal.Replay("a", 1, long.MaxValue, long.MaxValue, (in JournalFrame frame, ReadOnlySpan<byte> payload) =>
        {
            Assert.Equal(next++, frame.SequenceNr);
            Assert.Equal(WalFixture.Payload((int)frame.SequenceNr, 500), payload.ToArray());
        });
        Assert.Equal((events.After, events.Last), (journal.DeletedTo("a"), next - 1));
    }
}
