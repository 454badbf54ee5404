using System.Text;
using Kv.Actors.State;
using Xunit;

namespace Kv.Actors.Tests.State;

/// <summary>The buckets of a database in memory, checked for their order as they are written.</summary>
internal sealed class MemoryBuckets : IBucketSink, IBucketSource
{
    private readonly List<(string Name, List<(byte[] Key, byte[] Value)> Records)> _buckets = [];
    private bool _open;

    public IEnumerable<string> Names => _buckets.Select(bucket => bucket.Name);

    public void BeginBucket(ReadOnlySpan<byte> name)
    {
        Assert.False(_open);
        _open = true;
        _buckets.Add((Encoding.UTF8.GetString(name), []));
    }

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var records = _buckets[^1].Records;
        Assert.True(records.Count == 0 || records[^1].Key.AsSpan().SequenceCompareTo(key) < 0, "records out of order");
        records.Add((key.ToArray(), value.ToArray()));
    }

    /// <summary>Adds a record to a bucket that is written already.</summary>
    public void Insert(string name, byte[] key, byte[] value)
    {
        Find(name).Add((key, value));
        Find(name).Sort(static (a, b) => a.Key.AsSpan().SequenceCompareTo(b.Key));
    }

    public void EndBucket()
    {
        Assert.True(_open);
        _open = false;
    }

    public IBucketCursor? Open(ReadOnlySpan<byte> name)
    {
        var text = Encoding.UTF8.GetString(name);
        var bucket = _buckets.Find(bucket => bucket.Name == text);
        return bucket.Records is null ? null : new Cursor(bucket.Records);
    }

    public IEnumerable<string> Hex(string name) => Find(name).Select(r => $"{Convert.ToHexString(r.Key)}={Convert.ToHexString(r.Value)}");

    public IEnumerable<string> Text(string name) => Find(name).Select(r => $"{Encoding.UTF8.GetString(r.Key)}={Convert.ToHexString(r.Value)}");

    private List<(byte[] Key, byte[] Value)> Find(string name) => _buckets.Find(bucket => bucket.Name == name).Records;

    internal sealed class Cursor(List<(byte[] Key, byte[] Value)> records) : IBucketCursor
    {
        private int _index = -1;

        public ReadOnlySpan<byte> Key => records[_index].Key;

        public ReadOnlySpan<byte> Value => records[_index].Value;

        public bool MoveNext() => ++_index < records.Count;
    }
}
