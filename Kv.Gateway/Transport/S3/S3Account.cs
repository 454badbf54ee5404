namespace Kv.Gateway.S3;

/// <summary>An S3-compatible server, and an access key for it.</summary>
internal sealed record S3Account(string Url, string AccessKey, string SecretKey)
{
    /// <summary>Omits the key.</summary>
    public override string ToString() => Url;
}
