namespace Kv.Gateway.S3;

/// <summary>The server, bucket and permission of a call, for messages.</summary>
/// <param name="Endpoint">The server; null if the configuration could not be read.</param>
/// <param name="Permission">The action that a policy must allow, such as <c>s3:PutObject</c>.</param>
internal sealed record S3Target(string? Endpoint, string Bucket, string Permission);
