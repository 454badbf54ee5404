namespace Kv.Actors.State;

/// <summary>Receives the buckets of a database: a bbolt file, or memory in tests.</summary>
public interface IBucketSink
{
    /// <summary>Begins a bucket, after the previous one was ended. Names ascend.</summary>
    void BeginBucket(ReadOnlySpan<byte> name);

    /// <summary>Adds a record; keys ascend within a bucket.</summary>
    void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Ends the bucket.</summary>
    void EndBucket();
}

/// <summary>Provides the buckets of a database.</summary>
public interface IBucketSource
{
    /// <summary>Opens a cursor before the first record of a bucket; null if there is no such bucket.</summary>
    IBucketCursor? Open(ReadOnlySpan<byte> name);
}

/// <summary>Iterates over the records of a bucket in key order.</summary>
public interface IBucketCursor
{
    /// <summary>The record's key; valid until the cursor moves.</summary>
    ReadOnlySpan<byte> Key { get; }

    /// <summary>The record's value; valid until the cursor moves.</summary>
    ReadOnlySpan<byte> Value { get; }

    /// <summary>Offset in the file at which the value begins; -1 where there is no file.</summary>
    long ValueOffset => -1;

    /// <summary>Moves to the next record, at first to the first; false at the end.</summary>
    bool MoveNext();
}
