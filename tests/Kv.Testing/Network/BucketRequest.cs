namespace Kv.Testing.Network;

/// <summary>A request to <see cref="FakeBucket"/>.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Key">The object's key, the prefix of a listing, or empty for <see cref="BucketRequestKind.DeleteMany"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record BucketRequest(BucketRequestKind Kind, string Key)
{
    /// <summary>The bucket's name.</summary>
    public required string Bucket { get; init; }

    /// <summary>Whether the bucket was named in the host, and not in the path.</summary>
    public required bool IsHostStyle { get; init; }

    /// <summary>The headers, by names in any case.</summary>
    public required IReadOnlyDictionary<string, string> Headers { get; init; }

    /// <summary>The id of the access key that signed the request.</summary>
    public string AccessKey => Headers.GetValueOrDefault("Authorization", "").Split("Credential=")[^1].Split('/')[0];
}
