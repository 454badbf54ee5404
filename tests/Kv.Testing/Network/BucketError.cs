namespace Kv.Testing.Network;

/// <summary>An error response of <see cref="FakeBucket"/>.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Code">S3's error code. If it is empty, the body is <see cref="Message"/> alone, as from a proxy.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record BucketError(int Status, string Code)
{
    /// <summary>The server's explanation.</summary>
    public string Message { get; init; } = "The request was refused.";
}
