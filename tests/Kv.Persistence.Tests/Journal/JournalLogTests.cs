using System.Buffers;
using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Tests.Wal;
using Kv.Persistence.Threading;
using Kv.Testing;

namespace Kv.Persistence.Tests.Journal;

public sealed class JournalLogTests
{
    /// <summary>
    /// If they counted as damage, the operator would be advised to continue without the log, losing writes that the later release acknowledged.
    /// </summary>
    [Theory]
    [InlineData(JournalRecordType.Events, 2)]
    [InlineData(3, JournalFrame.Version)]
    public void Records_of_a_later_release_are_not_reported_as_damage(byte type, byte version)
    {
        var disk = new SimDisk(1);
        Write(disk, type, [version, 0, 0, 0, 0]);
        var refused = Assert.Throws<ForeignDirectoryException>(() => JournalLog.Open(disk, WalFixture.Directory, WalFixture.Small));
        Assert.EndsWith(
            $"type {type}, version {version}, which this program does not know. Start the release that wrote it, or a later one",
            refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_whose_caller_stalls_is_indexed_before_later_writes()
    {
        var executor = new EagerExecutor();
        using var journal = JournalLog.Open(new SimDisk(1), WalFixture.Directory, WalFixture.Small with { Executor = executor });
        var later = Task.CompletedTask;
        executor.WhileCallerStalls = () => later = AppendAsync(journal, "a", 2);
        await AppendAsync(journal, "a", 1);
        await later;
        Assert.Equal([1, 2], Replay(journal, "a"));
    }

    [Fact]
    public async Task A_deletion_keeps_the_segment_of_a_write_whose_caller_stalls()
    {
        var executor = new EagerExecutor();
        using var journal = JournalLog.Open(new SimDisk(1), WalFixture.Directory, WalFixture.Small with { Executor = executor });
        var deletion = Task.CompletedTask;
        executor.WhileCallerStalls = () => deletion = FillSegmentsAndDeleteAsync();
        await AppendAsync(journal, "a", 1);
        await deletion;
        executor.RunHousekeeping();
        Assert.Equal(1, journal.Wal.FirstSequence);
        Assert.Equal([1], Replay(journal, "a"));

        async Task FillSegmentsAndDeleteAsync()
        {
            for (var number = 1; number <= 10; number++)
            {
                await AppendAsync(journal, "b", number);
            }

            await journal.DeleteToAsync("b", 10);
        }
    }

    private static Task AppendAsync(JournalLog journal, string persistenceId, long number)
    {
        var record = new ArrayBufferWriter<byte>();
        JournalFrame.WriteRecordStart(record, persistenceId);
        new JournalFrame(number, 0, 1, "", "", "").Write(record, WalFixture.Payload((int)number, 500));
        return journal.AppendAsync(persistenceId, number, number, record.WrittenSpan).AsTask();
    }

    private static List<long> Replay(JournalLog journal, string persistenceId)
    {
        var numbers = new List<long>();
        journal.Replay(persistenceId, 1, long.MaxValue, long.MaxValue, (in JournalFrame frame, ReadOnlySpan<byte> _) => numbers.Add(frame.SequenceNr));
        return numbers;
    }

    /// <summary>Blocks instead of awaiting, because a continuation may run on the log's own thread, which cannot close the log.</summary>
    private static void Write(SimDisk disk, byte type, byte[] record)
    {
        using var journal = JournalLog.Open(disk, WalFixture.Directory, WalFixture.Small);
        journal.Wal.AppendAsync(type, record).AsTask().GetAwaiter().GetResult();
    }

    /// <summary>Makes each record durable before its append returns, as a writer thread does that is faster than the caller.</summary>
    private sealed class EagerExecutor : BackgroundExecutor
    {
        private Action? _housekeeping;

        public override bool HasThreads => false;

        /// <summary>Runs once, after the next record is durable and before its append returns.</summary>
        public Action? WhileCallerStalls { get; set; }

        public override void Step(string name, Action step)
        {
            if (name != "log")
            {
                _housekeeping = step;
                return;
            }

            step();
            var others = WhileCallerStalls;
            WhileCallerStalls = null;
            others?.Invoke();
        }

        public void RunHousekeeping() => _housekeeping?.Invoke();
    }
}
