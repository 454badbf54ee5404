using System.Text;

namespace Kv.Gateway.S3;

/// <summary>A bucket, and the prefix of all keys in it.</summary>
/// <param name="Prefix">Empty, or parts that each end with one slash.</param>
internal sealed record S3Location(string Bucket, string Prefix)
{
    private const string Scheme = "s3://";

    /// <summary>Half of S3's limit for a key. The rest is for the names of objects.</summary>
    private const int MaxPrefixBytes = 512;

    /// <summary>Reads <c>s3://BUCKET[/PREFIX]</c>. As in the AWS CLI, the prefix is not percent-decoded. Doubled and trailing slashes are ignored.</summary>
    /// <exception cref="InvalidDataException">The text is malformed. The message does not repeat it, because it might contain a password.</exception>
    public static S3Location Parse(string text)
    {
        if (!text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
        {
            throw Malformed($"it must begin with {Scheme}");
        }

        var parts = text[Scheme.Length..].Split('/');
        if (parts[0] is "" or "." or ".." || !parts[0].All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_'))
        {
            throw Malformed(
                "the bucket's name must consist of letters, digits, '-', '.' and '_'. Set the server in AWS_ENDPOINT_URL, and the credentials in "
                + "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
        }

        if (parts.Any(static part => part is "." or ".." || part.Any(char.IsControl)))
        {
            throw Malformed("the prefix must not contain control characters, or the parts '.' and '..'");
        }

        var prefix = string.Concat(parts.Skip(1).Where(static part => part.Length > 0).Select(static part => $"{part}/"));
        return Encoding.UTF8.GetByteCount(prefix) <= MaxPrefixBytes
            ? new S3Location(parts[0], prefix)
            : throw Malformed($"the prefix is longer than {MaxPrefixBytes} bytes");
    }

    /// <summary>The URL, without a trailing slash.</summary>
    public override string ToString() => $"{Scheme}{Bucket}/{Prefix}"[..^1];

    private static InvalidDataException Malformed(string reason) => new($"the backup location is not of the form s3://BUCKET/PREFIX: {reason}");
}
