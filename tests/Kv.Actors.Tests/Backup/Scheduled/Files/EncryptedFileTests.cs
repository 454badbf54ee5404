using System.Text;
using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Backups.EncryptedFile;

namespace Kv.Actors.Tests.Backups;

/// <summary>Tests the format of an encrypted scheduled backup.</summary>
public sealed class EncryptedFileTests
{
    /// <summary>The key of the stored backup.</summary>
    internal const string Key = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

    private const string Path = "/backup/file";
    private const int VersionOffset = 7, HeaderBytes = 40, FullChunks = 3;

    private static readonly BackupKeys _keys = BackupKeys.Parse("keys", Encoding.ASCII.GetBytes($"{Key}\nnone"));

    private readonly SimDisk _disk = new(1);

    public EncryptedFileTests() => _disk.CreateDirectory("/backup");

    /// <summary>A backup of version 1, with <c>small</c> = <c>value</c> and <c>large</c> = 70,000 times <c>x</c>.</summary>
    internal static string Stored => System.IO.Path.Combine(AppContext.BaseDirectory, "Backup/Scheduled/Files/Fixtures/encrypted-1.db");

    private BackupDisk Files => new(_disk, _keys);

    [Fact]
    public void The_header_of_version_1_is_written_as_it_is_stored()
    {
        var stored = File.ReadAllBytes(Stored);
        var header = EncryptionHeader.Create(_keys.Current, new BackupOwner(default, ["http://127.0.0.1:23800"])).Bytes.ToArray();

        Assert.Equal("kvenc\0\0\u0001"u8.ToArray(), header[..8]);
        Assert.Equal(44, header.Length);
        Assert.Equal(stored[..12], header[..12]);
        Assert.Equal(stored[28..40], header[28..40]);
        Assert.Equal(ChunkBytes, ObjectEnvelope.Open($"{Convert.ToHexStringLower(stored[..44])}/0", stored.AsMemory(44, 65_576), _keys).Length);
    }

    [Fact]
    public void Writes_and_reads_at_any_offset_match_an_array() => Assert.All(TestSeeds.Of(20, 500), seed =>
    {
        var (random, path) = (new Random(seed), $"{Path}{seed}");
        using var model = new MemoryStream();
        using (var file = Files.Open(path, DiskOpen.Create))
        {
            for (var step = 0; step < 10 || model.Length % ChunkBytes == 0; step++)
            {
                var data = new byte[random.GetItems([1, 4096, ChunkBytes, random.Next(1, 3 * ChunkBytes)], 1)[0]];
                random.NextBytes(data);
                model.Position = random.Next(2) == 0 ? model.Length : random.NextInt64(model.Length + 1);
                file.Write(data, model.Position);
                model.Write(data);
            }
        }

        var expected = model.ToArray();
        Assert.Equal(expected, ReadAll(path));
        using var opened = Files.Open(path, DiskOpen.Read);
        for (var step = 0; step < 20; step++)
        {
            var (offset, buffer) = (random.Next(expected.Length + 1), new byte[random.Next(2 * ChunkBytes)]);
            var read = opened.Read(buffer, offset);
            Assert.Equal(expected[offset..Math.Min(expected.Length, offset + buffer.Length)], buffer[..read]);
        }
    });

    /// <summary>A change before the version makes it a plain file, which is no database: see <see cref="BackupEncryptionTests"/>.</summary>
    [Fact]
    public void A_changed_bit_is_damage_and_never_a_missing_key()
    {
        var good = Write(Path);
        var inChunks = TestSeeds.Of(100, 5000).Select(seed => new Random(seed).Next(HeaderBytes, good.Length));
        Assert.All(Enumerable.Range(VersionOffset, HeaderBytes + ObjectEnvelope.HeaderBytes).Concat(inChunks), offset =>
        {
            var changed = good.ToArray();
            changed[offset] ^= (byte)(1 << (offset % 8));
            AssertDamaged(changed);
        });
    }

    [Fact]
    public void A_file_that_is_cut_or_extended_is_damaged()
    {
        var good = Write(Path);
        var borders = Enumerable.Range(0, FullChunks + 1).Select(static chunk => HeaderBytes + (chunk * StoredChunkBytes));
        var nearBorders = borders.SelectMany(static border => new[] { border - 1, border, border + 1, border + ObjectEnvelope.Overhead });
        var anywhere = TestSeeds.Of(50, 2000).Select(seed => new Random(seed).Next(8, good.Length));
        Assert.All(nearBorders.Concat(anywhere), length => AssertDamaged(good[..length]));
        AssertDamaged([.. good, 0]);
    }

    [Fact]
    public void Chunks_fit_only_at_their_place_in_their_file()
    {
        var (good, other) = (Write(Path), Write("/backup/other"));
        Assert.All(TestSeeds.Of(40, 1000), seed =>
        {
            var random = new Random(seed);
            var chunks = good[HeaderBytes..].Chunk(StoredChunkBytes).ToList();
            var first = random.Next(FullChunks);
            var second = (first + random.Next(1, FullChunks)) % FullChunks;
            Action[] changes =
            [
                () => (chunks[first], chunks[second]) = (chunks[second], chunks[first]),
                () => chunks.RemoveAt(first),
                () => chunks.Insert(first, chunks[second]),
                () => chunks[first] = other[HeaderBytes..].Chunk(StoredChunkBytes).ElementAt(first),
            ];
            changes[seed % changes.Length]();
            AssertDamaged([.. good[..HeaderBytes], .. chunks.SelectMany(static chunk => chunk)]);
        });
    }

    [Fact]
    public void A_chunk_without_encryption_is_refused_although_the_key_file_has_none()
    {
        var file = Write(Path);
        ObjectEnvelope.Seal($"{Convert.ToHexStringLower(file[..HeaderBytes])}/0", file.AsSpan(HeaderBytes, StoredChunkBytes), BackupKeys.None);
        AssertDamaged(file);
    }

    /// <returns>The file as it is stored.</returns>
    private byte[] Write(string path)
    {
        using var file = Files.Open(path, DiskOpen.Create);
        file.Write(new byte[(FullChunks * ChunkBytes) + 32], 0);
        return _disk.ReadAll(path);
    }

    private byte[] ReadAll(string path) => SmallFile.Read(Files, path);

    private void AssertDamaged(byte[] stored)
    {
        _disk.Overwrite(Path, stored);
        Assert.Throws<DamagedFileException>(() => ReadAll(Path));
    }
}
