using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Persistence.Io;
using Xunit;

namespace Kv.Actors.Tests.State;

/// <summary>The hash of a store uses the stored checksums of values in files.</summary>
public sealed class StoredChecksumTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(255)]
    [InlineData(256)]
    [InlineData(65_536)]
    [InlineData(0x01_02_03_04)]
    public void Combined_checksums_equal_the_checksum_of_all_bytes(int length)
    {
        var bytes = new byte[9 + length];
        new Random(length).NextBytes(bytes.AsSpan(0, Math.Min(bytes.Length, 1000)));
        Assert.Equal(Crc32C.Compute(bytes), Crc32CCombiner.Append(Crc32C.Compute(bytes.AsSpan(0, 9)), Crc32C.Compute(bytes.AsSpan(9)), length));
    }

    [Fact]
    public void Values_in_files_are_not_read_and_give_the_same_hash()
    {
        var (random, store, file) = (new Random(1), new MvccStore(), new UnreadFile());
        for (var i = 0; i < 300; i++)
        {
            var (txn, value) = (store.BeginTxn(), new byte[random.Next(1 << random.Next(18))]);
            random.NextBytes(value);
            txn.Put([.. Enumerable.Repeat((byte)1, 1 + (10 * random.Next(100)))], value, new LeaseId(random.Next(2) * random.NextInt64()));
            txn.End();
        }

        store.Compact(100);
        var root = store.Publish();
        Assert.Equal(KvError.None, KvHasher.HashKv(root, 0, out var whole));
        var compaction = KvHasher.HashCompaction(root, 200);
        foreach (var record in root.StoredAfter(default).Where(_ => random.Next(4) > 0))
        {
            record.MoveValue(file.PlaceOf(0, record.ValueLength, record.ValueChecksum()));
        }

        Assert.Equal(KvError.None, KvHasher.HashKv(root, 0, out var again));
        Assert.Equal((whole, compaction), (again, KvHasher.HashCompaction(root, 200)));
    }

    private sealed class UnreadFile : ValueFile
    {
        internal override string Path => "unread";

        internal override void Read(Span<byte> target, long offset, uint checksum) => throw new InvalidOperationException("a value was read");
    }
}
