namespace Kv.Testing.Network;

/// <summary>The S3 operations that <see cref="FakeBucket"/> has.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum BucketRequestKind
{
    /// <summary>PutObject.</summary>
    Put,

    /// <summary>GetObject.</summary>
    Get,

    /// <summary>ListObjectsV2, one page.</summary>
    List,

    /// <summary>DeleteObject.</summary>
    Delete,

    /// <summary>DeleteObjects.</summary>
    DeleteMany,
}
