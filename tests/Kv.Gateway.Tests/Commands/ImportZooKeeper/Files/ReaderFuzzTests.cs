using Kv.Gateway.Commands.ImportZooKeeper.Files;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper.Files;

/// <summary>Damages the fixtures at random. A reader must give the right result or an <see cref="InvalidDataException"/>, in little memory.</summary>
public sealed class ReaderFuzzTests
{
    private static readonly int _seeds = TestLength.Of(1500, 60_000);

    [Theory]
    [InlineData("version-2/snapshot.1b")]
    [InlineData("compressed/snapshot.1b.gz")]
    [InlineData("compressed/snapshot.1b.snappy")]
    public void A_damaged_snapshot_is_refused_or_gives_the_same_tree(string name)
    {
        var original = SampleDirectory.Fixture(name);
        var expected = Read(original);
        Fuzz(random => Assert.Equal(expected, Read(Damage(original, random))));

        static string[] Read(byte[] bytes) => SampleDirectory.Lines(SnapshotReader.Read(new MemoryStream(bytes), "snapshot"));
    }

    [Fact]
    public void A_damaged_log_is_refused_or_loses_at_most_its_last_record()
    {
        var original = SampleDirectory.Fixture("version-2/log.1").AsSpan().TrimEnd((byte)0).ToArray();
        var expected = Records(original);
        Fuzz(random =>
        {
            var damaged = Damage(original, random, mayCut: false);
            var records = Records([.. damaged, .. new byte[random.Next(2) * 4096]]);
            Assert.Equal(expected.Take(records.Count), records);
            Assert.InRange(records.Count, expected.Count - 1, expected.Count);
        });
    }

    [Fact]
    public void A_log_that_is_cut_anywhere_gives_its_complete_records()
    {
        var original = SampleDirectory.Fixture("version-2/log.1").AsSpan().TrimEnd((byte)0).ToArray();
        var all = Records(original);
        var ends = Enumerable.Range(1, all.Count).Select(count => SampleFiles.Log(all.Take(count)).Length).ToList();
        for (var length = 0; length <= original.Length; length++)
        {
            Assert.Equal(ends.Count(end => end <= length), Records([.. original[..length], .. new byte[length % 2 * 512]]).Count);
        }
    }

    [Fact]
    public void A_malformed_transaction_with_a_valid_checksum_causes_no_other_exception()
    {
        var records = Records(SampleDirectory.Fixture("version-2/log.1"));
        Fuzz(random =>
        {
            var (tree, victim) = (SavedTree.CreateEmpty(), random.Next(records.Count));
            var replay = new LogReplay(tree, snapshotZxid: 0);
            for (var i = 0; i < records.Count; i++)
            {
                replay.Apply(i == victim ? Damage(records[i], random) : [.. records[i]], 0);
            }

            Assert.All(tree.Walk(), one => Assert.Same(one.Node, tree.Find(one.Path)));
        });
    }

    private static List<byte[]> Records(byte[] log)
    {
        var records = new List<byte[]>();
        LogReader.Read(new MemoryStream(log), "log", (record, _) => records.Add(record));
        return records;
    }

    private static byte[] Damage(byte[] original, Random random, bool mayCut = true)
    {
        byte[] bytes = [.. original];
        var at = random.Next(bytes.Length - 4);
        switch (random.Next(mayCut ? 4 : 3))
        {
            case 0:
                bytes[at] ^= (byte)(1 << random.Next(8));
                return bytes;
            case 1:
                random.NextBytes(bytes.AsSpan(at, Math.Min(random.Next(1, 32), bytes.Length - at)));
                return bytes;
            case 2:
                SampleFiles.Encode(random.GetItems([int.MaxValue, int.MinValue, 0x7000_0000, 0x100_0000, -1, -2, 0], 1)[0]).CopyTo(bytes, at);
                return bytes;
            default:
                return bytes[..at];
        }
    }

    private static void Fuzz(Action<Random> read)
    {
        var refused = 0;
        foreach (var seed in Enumerable.Range(TestSeeds.First, _seeds))
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            var failure = Record.Exception(() => read(new Random(seed)));
            Assert.True(failure is null or InvalidDataException, $"seed {seed}: {failure}");
            Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 4 << 20, $"seed {seed} allocates too much");
            refused += failure is null ? 0 : 1;
        }

        Assert.InRange(refused, _seeds / 4, _seeds);
    }
}
