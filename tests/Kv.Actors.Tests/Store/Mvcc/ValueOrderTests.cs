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

                var limit = random.Next(1, 10);
                random.Shuffle(sorted);
                ValueOrder.Sort(sorted, descend, maxBytes: random.Next(200), limit);
                Assert.Equal(expected.Take(limit), sorted.Take(limit));
            }
        }
    }

    [Theory]
    [InlineData(1, 0, 1000)]
    [InlineData(10, 0, 2000)]
    [InlineData(10, 10, 1100)]
    public void Values_that_begin_alike_are_read_again_only_for_ties_within_the_limit(int beginnings, int limit, int maxReads)
    {
        var file = new TextFile();
        var values = Enumerable.Range(0, 1000).Select(i => $"{i % beginnings}{new string('a', 500)}{i * 37 % 1000:000}{new string('z', 500)}");
        var kvs = values.Select((value, i) => file.Add($"k{i}", value, isInFile: true)).ToArray();
        ValueOrder.Sort(kvs, descend: false, maxBytes: 16 * kvs.Length, limit);
        Assert.InRange(file.Reads, kvs.Length, maxReads);
    }

    private static string Text(Random random) => new string('a', random.Next(8)) + (char)('a' + random.Next(3));

    private static string Value(KeyVersion version) => Encoding.UTF8.GetString(version.ReadValue().Span);

    private sealed class TextFile : ValueFile
    {
        private readonly List<byte> _bytes = [];

        public int Reads { get; private set; }

        internal override string Path => "values";

        public KeyVersion Add(string key, string value, bool isInFile)
        {
            var bytes = Encoding.UTF8.GetBytes(value);
            var place = isInFile ? PlaceOf(_bytes.Count, bytes.Length, 0) : new ValuePlace(bytes, 0, bytes.Length);
            _bytes.AddRange(bytes);
            return new KeyVersion(Encoding.UTF8.GetBytes(key), place, new Revision(2, 0), 2, 1, LeaseId.None);
        }

        internal override void Read(Span<byte> target, long offset, uint checksum)
        {
            Reads++;
            _bytes.GetRange((int)offset, target.Length).ToArray().CopyTo(target);
        }
    }
}
