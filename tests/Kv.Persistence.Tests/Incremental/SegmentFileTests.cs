using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Testing;
using static Kv.Persistence.Tests.Incremental.SegmentFixture;

namespace Kv.Persistence.Tests.Incremental;

public sealed class SegmentFileTests
{
    private readonly SegmentFixture _fixture = new();

    [Fact]
    public void The_format_is_unchanged()
    {
        const string Header = "6b76736567000001", Value = "313233343536373839", Checksum = "839206e3";
        const string Index = "04" + "0161" + "01" + "00" + "00" + "09" + Checksum
            + "d50401" + "026263" + "07" + "aa02" + "ffffffffffffffffff01" + "09" + Checksum
            + "02" + "0161" + "00"
            + "02" + "0165" + "01" + "00" + "00" + "00" + "00000000";
        var segment = _fixture.Write(Sample);
        Assert.Equal(Header + Value + Value + Index, Convert.ToHexStringLower(_fixture.Disk.ReadAll(_fixture.Files.PathOf(segment))));
        var checksum = Crc32C.Compute(Convert.FromHexString(Index));
        Assert.Equal(new SegmentInfo(new RecordId(2, 0), new RecordId(302, 0), 4, 40, 26, Index.Length / 2, checksum), segment);
        Assert.Equal($"0000000000000002-00000004-{checksum:x8}.kvseg", segment.Name);
        Assert.Equal(Sample, _fixture.Read(segment));
    }

    [Fact]
    public void Values_around_the_size_of_the_read_buffer_are_read_whole()
    {
        int[] sizes = [100, (256 << 10) - 100, 1, 256 << 10, 0, (1 << 20) + 1, 5];
        var records = sizes.Select(static (size, i) => Put("k", new RecordId(2, i), new string((char)('a' + i), size))).ToArray();
        Assert.Equal(records, _fixture.Read(_fixture.Write(records)));
    }

    [Fact]
    public void Dead_records_are_skipped_in_whatever_order_they_died()
    {
        var segment = _fixture.Write(Sample);
        var dead = DeadRecords.None.With([Sample[1].Fields.Id], 10).With([Sample[0].Fields.Id, Sample[3].Fields.Id], 20);
        Assert.Equal((3, 30), (dead.Count, dead.Weight));
        Assert.Equal([Sample[2]], _fixture.Read(segment with { Dead = dead }));
        Assert.Throws<DamagedFileException>(() => _fixture.Read(segment with { Dead = DeadRecords.None.With([new RecordId(3, 0)], 10) }));
    }

    [Fact]
    public void Records_out_of_order_are_not_written() => Assert.Throws<ArgumentException>(() => _fixture.Write(Sample[1], Sample[0]));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Every_flipped_bit_is_detected_unless_it_is_in_a_dead_value(bool isFirstDead)
    {
        var segment = _fixture.Write(Sample) with { Dead = isFirstDead ? DeadRecords.None.With([Sample[0].Fields.Id], 10) : DeadRecords.None };
        var path = _fixture.Files.PathOf(segment);
        var bytes = _fixture.Disk.ReadAll(path);
        for (var bit = 0; bit < bytes.Length * 8; bit++)
        {
            byte[] flipped = [.. bytes];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            _fixture.Disk.Overwrite(path, flipped);
            if (isFirstDead && bit / 8 is >= 8 and < 17)
            {
                Assert.Equal(Sample[1..], _fixture.Read(segment));
            }
            else
            {
                Assert.Equal(path, Assert.Throws<DamagedFileException>(() => _fixture.Read(segment)).File);
            }
        }
    }

    [Fact]
    public void Every_other_length_every_unreadable_byte_and_a_missing_file_are_detected()
    {
        var segment = _fixture.Write(Sample);
        var path = _fixture.Files.PathOf(segment);
        var bytes = _fixture.Disk.ReadAll(path);
        for (var at = 0; at < bytes.Length; at++)
        {
            foreach (var other in (byte[][])[bytes[..at], [.. bytes, .. bytes[at..]]])
            {
                _fixture.Disk.Overwrite(path, other);
                Assert.Throws<DamagedFileException>(() => _fixture.Read(segment));
            }

            _fixture.Disk.Overwrite(path, bytes);
            _fixture.Disk.MakeUnreadable(path, at);
            Assert.Throws<DamagedFileException>(() => _fixture.Read(segment));
        }

        _fixture.Disk.Delete(path);
        Assert.Equal(path, Assert.Throws<DamagedFileException>(() => _fixture.Read(segment)).File);
    }

    /// <summary>The checksum is made to match, so that the parser sees the malformed index.</summary>
    [Fact]
    public void A_malformed_index_or_list_of_dead_records_is_reported_as_damage()
    {
        var segment = _fixture.Write(Sample);
        var bytes = _fixture.Disk.ReadAll(_fixture.Files.PathOf(segment));
        var dead = DeadRecords.None.With([Sample[1].Fields.Id, Sample[2].Fields.Id], 20);
        var (runs, refused) = (TestLength.Of(2000, 200_000), 0);
        foreach (var seed in Enumerable.Range(TestSeeds.First, runs))
        {
            var random = new Random(seed);
            var index = seed % 4 == 0 ? bytes[26..] : Mutate(bytes[26..], random);
            var changed = segment with
            {
                IndexBytes = index.Length,
                IndexChecksum = Crc32C.Compute(index),
                Dead = seed % 4 == 0 ? dead with { Encoded = Mutate(dead.Encoded, random) } : dead,
            };
            _fixture.Disk.Overwrite(_fixture.Files.PathOf(changed), [.. bytes[..26], .. index]);
            var failure = Record.Exception(() => _fixture.Read(changed));
            Assert.True(failure is null or DamagedFileException, $"seed {seed}: {failure}");
            refused += failure is null ? 0 : 1;
            _fixture.Disk.Delete(_fixture.Files.PathOf(changed));
        }

        Assert.InRange(refused, runs / 2, runs - 1);
    }
}
