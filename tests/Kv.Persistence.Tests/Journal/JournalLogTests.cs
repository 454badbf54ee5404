using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Tests.Wal;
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

    /// <summary>Blocks instead of awaiting, because a continuation may run on the log's own thread, which cannot close the log.</summary>
    private static void Write(SimDisk disk, byte type, byte[] record)
    {
        using var journal = JournalLog.Open(disk, WalFixture.Directory, WalFixture.Small);
        journal.Wal.AppendAsync(type, record).AsTask().GetAwaiter().GetResult();
    }
}
