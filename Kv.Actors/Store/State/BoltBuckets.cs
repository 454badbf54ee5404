using Kv.Persistence.Bolt;

namespace Kv.Actors.State;

/// <summary>Writes buckets to a bbolt file. The caller finishes the writer.</summary>
/// <param name="writer">Nothing else writes to it meanwhile.</param>
public sealed class BoltBucketSink(BoltWriter writer) : IBucketSink
{
    /// <inheritdoc/>
    public void BeginBucket(ReadOnlySpan<byte> name) => writer.BeginBucket(name);

    /// <inheritdoc/>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => writer.Add(key, value);

    /// <inheritdoc/>
    public void EndBucket() => writer.EndBucket();
}

/// <summary>Reads buckets from a bbolt file, this service's or etcd's. The reader's exceptions for damaged files are passed on.</summary>
/// <param name="reader">Not closed here.</param>
public sealed class BoltBucketSource(BoltReader reader) : IBucketSource
{
    /// <inheritdoc/>
    public IBucketCursor? Open(ReadOnlySpan<byte> name) => reader.Bucket(name) is { } bucket ? new Cursor(reader.Open(bucket)) : null;

    private sealed class Cursor(BoltCursor cursor) : IBucketCursor
    {
        public ReadOnlySpan<byte> Key => cursor.Key;

        public ReadOnlySpan<byte> Value => cursor.Value;

        public long ValueOffset => cursor.ValueOffset;

        public bool MoveNext() => cursor.MoveNext();
    }
}
