using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

public sealed class ValueOrderTests
{
    /// <summary>Regression: sorting a store larger than memory by value read all values into memory.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Values_are_sorted_correctly_however_little_of_each_is_kept_in_memory(int seed)
    {
        var random = new Random(seed);
        var file = new TextFile();
        for (var round = 0; round < 200; round++)
        {
            var kvs = Enumerable.Range(0, random.Next(30))
                .Select(i => file.Add($"k{random.Next(1000):000}{i}", Text(random), isInFile: random.Next(4) > 0)).ToArray();
            foreach (var descend in new[] { false, true })
            {
                var byKey = kvs.OrderBy(static kv => Encoding.UTF8.GetString(kv.Key), StringComparer.Ordinal);
                var expected = descend ? byKey.OrderByDescending(Value, StringComparer.Ordinal) : byKey.OrderBy(Value, StringComparer.Ordinal);
                var sorted = kvs.ToArray();
                ValueOrder.Sort(sorted, descend, maxBytes: random.Next(200));
                Assert.Equal(expected, sorted);
            }
        }
    }

    private static string Text(Random random) => new string('a', random.Next(8)) + (char)('a' + random.Next(3));

    private static string Value(KeyVersion version) => Encoding.UTF8.GetString(version.ReadValue().Span);

    private sealed class TextFile : ValueFile
    {
        private readonly List<byte> _bytes = [];

        internal override string Path => "values";

        public KeyVersion Add(string key, string value, bool isInFile)
        {
            var bytes = Encoding.UTF8.GetBytes(value);
            var place = isInFile ? PlaceOf(_bytes.Count, bytes.Length, 0) : new ValuePlace(bytes, 0, bytes.Length);
            _bytes.AddRange(bytes);
            return new KeyVersion(Encoding.UTF8.GetBytes(key), place, new Revision(2, 0), 2, 1, LeaseId.None);
        }

        internal override void Read(Span<byte> target, long offset, uint checksum) => _bytes.GetRange((int)offset, target.Length).ToArray().CopyTo(target);
    }
}
