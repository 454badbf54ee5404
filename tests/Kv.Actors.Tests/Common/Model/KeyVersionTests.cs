using Kv.Actors.Model;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class KeyVersionTests
{
    private static readonly long[] _edges = [0, 1, 2, int.MaxValue, 1L << 31, uint.MaxValue, 1L << 32, (1L << 32) + 1, 1_000_000_000_000, long.MaxValue, -1];

    [Fact]
    public void Numbers_of_any_size_are_kept()
    {
        byte[] key = [1], same = [1];
        var cases =
            from mod in _edges
            from create in _edges
            from version in _edges
            from lease in new[] { 0, 7, long.MinValue }
            select (Mod: mod, Create: create, Version: version, Lease: lease);
        foreach (var given in cases)
        {
            var made = new KeyVersion(key, new byte[3], new Revision(given.Mod, 5), given.Create, given.Version, new LeaseId(given.Lease));
            Assert.Same(key, made.Key);
            made.ShareKey(same);
            Assert.Same(same, made.Key);
            Assert.Equal(given, (made.ModRevision, made.CreateRevision, made.Version, made.Lease.Value));
            Assert.Equal((5, 3, given.Version == 0), (made.Sub, made.ValueLength, made.IsTombstone));
        }
    }

    [Fact]
    public void A_version_without_a_lease_takes_64_bytes()
    {
        var (key, versions) = (new byte[1], new KeyVersion[1000]);
        var allocated = Allocations.Of(() =>
        {
            for (var i = 0; i < versions.Length; i++)
            {
                versions[i] = Make(key);
            }
        });

        Assert.InRange(allocated / versions.Length, 1, 64);

        static KeyVersion Make(byte[] key) => new(key, key, new Revision(1_000_000_000_009, 0), 1_000_000_000_002, 4, LeaseId.None);
    }

    [Fact]
    public void A_value_is_found_at_any_offset_of_a_file()
    {
        var file = new OffsetFile();
        foreach (var offset in new[] { 100L << 30, 0, (1L << 30) - 1, 1L << 30, 1L << 31, (1L << 32) + 5 })
        {
            var loaded = new KeyVersion([1], file.PlaceOf(offset, sizeof(long), 9), new Revision(2, 0), 2, 1, LeaseId.None);
            var moved = new KeyVersion([1], new byte[sizeof(long)], new Revision(2, 0), 2, 1, LeaseId.None);
            moved.MoveValue(file.PlaceOf(offset, sizeof(long), 9));

            Assert.Same(loaded.Place.Holder, moved.Place.Holder);
            Assert.All([loaded, moved], version =>
            {
                Assert.Same(file, version.InFile);
                Assert.Equal((offset, offset, 9u), (version.Place.Offset, BitConverter.ToInt64(version.ReadValue().Span), version.ValueChecksum()));
            });
        }
    }

    /// <summary>A file in which each value is its own offset.</summary>
    private sealed class OffsetFile : ValueFile
    {
        internal override string Path => "offsets";

        internal override void Read(Span<byte> target, long offset, uint checksum) => BitConverter.GetBytes(offset).CopyTo(target);
    }
}
