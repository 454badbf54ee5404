using System.Text;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;
using Kv.Testing.Bolt;

namespace Kv.Persistence.Tests.Bolt;

public sealed class BoltTests
{
    [Fact]
    public void A_small_database_is_laid_out_byte_for_byte_as_bbolt_does()
    {
        var file = Write(w => Bucket(w, "a", [("k", "v")]));
        Assert.Equal(5 * 4096, file.Length);
        Assert.Equal("0000000000000000" + "0400" + "0000" + "00000000", Hex(file, 0, 16));
        Assert.Equal(
            "EDDA0CED" + "02000000" + "00100000" + "00000000" + "0400000000000000" + "0000000000000000"
                + "0200000000000000" + "0500000000000000" + "0000000000000000",
            Hex(file, 16, 56));
        Assert.Equal(BoltMeta.Fnv1A(file.AsSpan(16, 56)), BitConverter.ToUInt64(file, 72));
        Assert.Equal("0100000000000000" + "0400", Hex(file, 4096, 10));
        Assert.Equal("0100000000000000", Hex(file, 4096 + 64, 8));                                      // the second meta's transaction
        Assert.Equal("0200000000000000" + "1000" + "0000" + "00000000", Hex(file, 8192, 16));           // freelist
        Assert.Equal("0300000000000000" + "0200" + "0100" + "00000000", Hex(file, 3 * 4096, 16));       // leaf, one element
        Assert.Equal("00000000" + "10000000" + "01000000" + "01000000" + "6B76", Hex(file, (3 * 4096) + 16, 18));
        Assert.Equal("01000000" + "10000000" + "01000000" + "10000000" + "61" + "0300000000000000" + "0000000000000000", Hex(file, (4 * 4096) + 16, 33));
    }

    [Fact]
    public void Fnv_matches_its_known_vectors()
    {
        Assert.Equal(0xcbf29ce484222325UL, BoltMeta.Fnv1A([]));
        Assert.Equal(0xaf63dc4c8601ec8cUL, BoltMeta.Fnv1A("a"u8));
        Assert.Equal(0x85944171f73967e8UL, BoltMeta.Fnv1A("foobar"u8));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(5000)]
    [InlineData(60000)]   // three levels
    public void Written_records_can_be_read_checked_and_sought(int records)
    {
        var file = Write(w =>
        {
            Bucket(w, "zeta", [("z", "")]);
            Bucket(w, "empty", []);
            w.BeginBucket("key"u8);
            for (var i = 0; i < records; i++)
            {
                w.Add(Key(i * 2), Encoding.ASCII.GetBytes($"value {i}"));
            }

            w.EndBucket();
        });
        using var reader = new BoltReader(BoltSource.From(file));
        Assert.Empty(BoltCheck.Check(reader));
        Assert.Equal(["empty", "key", "zeta"], reader.BucketNames().Select(Encoding.UTF8.GetString));
        var cursor = reader.Open(reader.Bucket("key"u8)!);
        for (var i = 0; i < records; i++)
        {
            Assert.True(cursor.MoveNext());
            Assert.True(cursor.Key.SequenceEqual(Key(i * 2)) && !cursor.IsBucket);
            Assert.Equal($"value {i}", Encoding.ASCII.GetString(cursor.Value));
        }

        Assert.False(cursor.MoveNext());
        Assert.False(cursor.MoveNext());
        for (var i = 0; i < records; i += Math.Max(1, records / 300))
        {
            Assert.True(cursor.Seek(Key(i * 2)) && cursor.Key.SequenceEqual(Key(i * 2)));
            var above = cursor.Seek(Key((i * 2) + 1));
            Assert.Equal(i + 1 < records, above);
            if (above)
            {
                Assert.True(cursor.Key.SequenceEqual(Key((i + 1) * 2)));
            }
        }

        Assert.Null(reader.Bucket("none"u8));
        Assert.Null(reader.Get(reader.Bucket("key"u8)!, "none"u8));
        Assert.False(reader.Open(reader.Bucket("empty"u8)!).MoveNext());
    }

    [Fact]
    public void Random_databases_are_read_back_unchanged()
    {
        for (var seed = 1; seed <= 60; seed++)
        {
            var random = new Random(seed);
            var model = new SortedDictionary<byte[], byte[]>(Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b)));
            for (var i = random.Next(400); i > 0; i--)
            {
                var (key, value) = (new byte[1 + random.Next(random.Next(5) == 0 ? 3000 : 20)], new byte[random.Next(random.Next(10) == 0 ? 20000 : 200)]);
                random.NextBytes(key);
                random.NextBytes(value);
                model[key] = value;
            }

            var file = Write(w =>
            {
                w.BeginBucket("b"u8);
                foreach (var (key, value) in model)
                {
                    w.Add(key, value);
                }

                w.EndBucket();
                Assert.Equal(model.Count, w.Records);
            });
            using var reader = new BoltReader(BoltSource.From(file));
            Assert.True(BoltCheck.Check(reader).Count == 0, $"seed {seed}: {string.Join("; ", BoltCheck.Check(reader))}");
            var cursor = reader.Open(reader.Bucket("b"u8)!);
            foreach (var (key, value) in model)
            {
                Assert.True(cursor.MoveNext() && cursor.Key.SequenceEqual(key) && cursor.Value.SequenceEqual(value), $"seed {seed}");
            }

            Assert.False(cursor.MoveNext(), $"seed {seed}");
        }
    }

    [Theory]
    [InlineData(300)]
    [InlineData(1080)]
    [InlineData(5000)]
    public void Little_space_is_wasted_between_records(int valueBytes)
    {
        var file = Write(w =>
        {
            w.BeginBucket("key"u8);
            for (var i = 0; i < 1000; i++)
            {
                w.Add(Key(i), new byte[valueBytes]);
            }

            w.EndBucket();
        });
        Assert.InRange(file.Length, 1000 * valueBytes, (1000 * (valueBytes + 28) * 1.08) + (8 * 4096));
    }

    [Fact]
    public void Unordered_empty_and_duplicate_keys_are_refused()
    {
        var writer = new BoltWriter(new MemoryStream());
        Assert.Throws<InvalidOperationException>(() => writer.Add("a"u8, default));
        writer.BeginBucket("b"u8);
        writer.Add("b"u8, default);
        Assert.Throws<ArgumentException>(() => writer.Add("b"u8, default));
        Assert.Throws<ArgumentException>(() => writer.Add("a"u8, default));
        Assert.Throws<ArgumentException>(() => writer.Add(default, default));
        Assert.Throws<ArgumentException>(() => writer.Add(new byte[BoltElement.MaxKeyBytes + 1], default));
        Assert.Throws<InvalidOperationException>(writer.Finish);
        writer.EndBucket();
        Assert.Throws<ArgumentException>(() => writer.BeginBucket("b"u8));
        writer.Finish();
        Assert.Throws<InvalidOperationException>(writer.Finish);
    }

    [Fact]
    public void An_unfinished_file_is_not_a_database()
    {
        var stream = new MemoryStream();
        var writer = new BoltWriter(stream);
        Bucket(writer, "a", [("k", "v")]);
        Assert.Throws<DamagedFileException>(() => new BoltReader(BoltSource.From(stream.ToArray())));
    }

    [Fact]
    public void One_bad_meta_page_is_tolerated_and_two_are_refused()
    {
        var file = Write(w => Bucket(w, "a", [("k", "v")]));
        foreach (var meta in new[] { 0, 4096 })
        {
            var damaged = file.ToArray();
            damaged[meta + 40] ^= 1;
            using var reader = new BoltReader(BoltSource.From(damaged));
            Assert.Equal("v"u8.ToArray(), reader.Get(reader.Bucket("a"u8)!, "k"u8));
            damaged[4096 - meta + 40] ^= 1;
            Assert.Contains("checksum", Assert.Throws<DamagedFileException>(() => new BoltReader(BoltSource.From(damaged))).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Any_damage_causes_only_a_damage_error_when_reading_or_checking()
    {
        var file = Write(w =>
        {
            w.BeginBucket("key"u8);
            for (var i = 0; i < 1500; i++)
            {
                w.Add(Key(i), new byte[30]);
            }

            w.EndBucket();
            Bucket(w, "lease", [("a", "1"), ("b", "2")]);
        });
        var random = new Random(3);
        for (var round = 0; round < 4000; round++)
        {
            var damaged = file.ToArray();
            for (var i = random.Next(1, 4); i > 0; i--)
            {
                var page = random.Next(file.Length / 4096) * 4096;
                damaged[page + random.Next(random.Next(2) == 0 ? 64 : 4096)] = (byte)random.Next(256);
            }

            try
            {
                using var reader = new BoltReader(BoltSource.From(damaged));
                BoltCheck.Check(reader);
                foreach (var name in reader.BucketNames())
                {
                    // Limit the steps to slightly more than the number of records, because damage may send the cursor in a cycle.
                    var cursor = reader.Open(reader.Bucket(name) ?? reader.Root);
                    for (var steps = 0; steps < 100_000 && cursor.MoveNext(); steps++)
                    {
                        _ = cursor.Key.Length + cursor.Value.Length;
                    }
                }
            }
            catch (DamagedFileException)
            {
                // the only way it may fail
            }
        }
    }

    [Fact]
    public void The_check_detects_lost_shared_and_unordered_pages()
    {
        var file = Write(w =>
        {
            w.BeginBucket("key"u8);
            for (var i = 0; i < 1500; i++)
            {
                w.Add(Key(i), new byte[30]);
            }

            w.EndBucket();
        });
        var branch = Enumerable.Range(3, (file.Length / 4096) - 3).First(p => file[(p * 4096) + 8] == (byte)BoltPageKind.Branch);
        var shared = file.ToArray();
        shared[(branch * 4096) + 16 + 16 + 8] = shared[(branch * 4096) + 16 + 8];   // the second child becomes the first
        using (var reader = new BoltReader(BoltSource.From(shared)))
        {
            var problems = BoltCheck.Check(reader);
            Assert.Contains(problems, p => p.Contains("reached twice", StringComparison.Ordinal));
            Assert.Contains(problems, p => p.Contains("neither in use nor free", StringComparison.Ordinal));
        }

        var swapped = file.ToArray();
        swapped[(3 * 4096) + 16 + 4] += 46;   // the first key now points at the second's bytes
        using (var reader = new BoltReader(BoltSource.From(swapped)))
        {
            Assert.NotEmpty(BoltCheck.Check(reader));
        }
    }

    [Fact]
    public void An_inline_bucket_is_read()
    {
        // root leaf (page 3) with one bucket whose page lies in its own record
        var file = new byte[4 * 4096];
        new BoltPageHeader(2, BoltPageKind.Freelist, 0, 0).Write(file.AsSpan(8192));
        for (var id = 0UL; id < 2; id++)
        {
            new BoltPageHeader(id, BoltPageKind.Meta, 0, 0).Write(file.AsSpan((int)id * 4096));
            new BoltMeta(4096, 3, 0, 2, 4, id).Write(file.AsSpan(((int)id * 4096) + 16));
        }

        var leaf = file.AsSpan(3 * 4096);
        new BoltPageHeader(3, BoltPageKind.Leaf, 1, 0).Write(leaf);
        BoltElement.WriteLeaf(leaf[16..], BoltElement.BucketFlag, 16, 4, 16 + 16 + 16 + 5);
        "auth"u8.CopyTo(leaf[32..]);
        var inline = leaf[(36 + 16)..];
        new BoltPageHeader(0, BoltPageKind.Leaf, 1, 0).Write(inline);
        BoltElement.WriteLeaf(inline[16..], 0, 16, 3, 2);
        "keyvv"u8.CopyTo(inline[32..]);
        using var reader = new BoltReader(BoltSource.From(file));
        Assert.Empty(BoltCheck.Check(reader));
        Assert.Equal("vv"u8.ToArray(), reader.Get(reader.Bucket("auth"u8)!, "key"u8));
    }

    internal static byte[] Write(Action<BoltWriter> content)
    {
        var stream = new MemoryStream();
        var writer = new BoltWriter(stream);
        content(writer);
        writer.Finish();
        Assert.Equal(stream.Length, writer.Bytes);
        return stream.ToArray();
    }

    internal static void Bucket(BoltWriter writer, string name, (string Key, string Value)[] records)
    {
        writer.BeginBucket(Encoding.UTF8.GetBytes(name));
        foreach (var (key, value) in records)
        {
            writer.Add(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));
        }

        writer.EndBucket();
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"key/{number:d8}");

    internal static byte[] Revision(long main, long sub)
    {
        var key = new byte[17];
        System.Buffers.Binary.BinaryPrimitives.WriteInt64BigEndian(key, main);
        key[8] = (byte)'_';
        System.Buffers.Binary.BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(9), sub);
        return key;
    }

    private static string Hex(byte[] file, int offset, int count) => Convert.ToHexString(file.AsSpan(offset, count));
}
