using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Amazon.Runtime;

namespace Kv.Gateway.S3;

/// <summary>Turns the SDK's exceptions into one line for an operator.</summary>
internal static class S3Errors
{
    private const int MaxLength = 600;

    /// <summary>Describes the failure of a call.</summary>
    /// <param name="endpoint">The server; null if the configuration could not be read.</param>
    public static string Describe(Exception failure, string bucket, string? endpoint)
    {
        var causes = CausesOf(failure);
        var last = causes[^1].Message;
        if (causes.OfType<AmazonServiceException>().FirstOrDefault(static e => e.StatusCode >= HttpStatusCode.MultipleChoices) is { } refusal)
        {
            var detail = string.IsNullOrEmpty(refusal.ErrorCode) ? "" : $", {refusal.ErrorCode}: {refusal.Message}";
            return OneLine($"{Describe(refusal, bucket, endpoint)} (HTTP {(int)refusal.StatusCode}{detail})");
        }

        return OneLine(causes switch
        {
            _ when causes.Exists(static e => e is AuthenticationException) =>
                $"TLS with {endpoint} failed: {last}; for a private certificate authority, set AWS_CA_BUNDLE",
            _ when causes.Exists(static e => e is EndOfStreamException or HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded }) =>
                $"the response of {endpoint} is truncated",
            _ when causes.Exists(static e => e is SocketException or TimeoutException) => $"{endpoint} is unreachable: {last}",
            _ when causes.Exists(static e => e is System.Xml.XmlException) => $"the response of {endpoint} is not valid XML: {last}",
            _ when endpoint is null && failure is not IOException => $"the AWS configuration is invalid: {failure.Message}",
            _ => last,
        });
    }

    /// <summary>Describes why the SDK found no credentials.</summary>
    public static string DescribeCredentials(Exception failure) =>
        failure.Message.StartsWith("Failed to resolve AWS credentials", StringComparison.Ordinal)      // followed by a line for each source that is not set
            ? "no AWS credentials were found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give the machine or pod a role"
            : $"the AWS credentials could not be loaded: {string.Join(' ', CausesOf(failure).Take(2).Select(static e => e.Message))}";

    private static string Describe(AmazonServiceException refusal, string bucket, string? endpoint) => (refusal.ErrorCode ?? "", refusal.StatusCode) switch
    {
        ("NoSuchBucket", _) => $"the bucket {bucket} does not exist at {endpoint}",
        ("PermanentRedirect" or "AuthorizationHeaderMalformed" or "IllegalLocationConstraintException", _) =>
            $"{endpoint} expects another region for the bucket {bucket}; set AWS_REGION",
        ("RequestTimeTooSkewed", _) => $"this machine's clock differs too much from that of {endpoint}",
        ("InvalidAccessKeyId" or "SignatureDoesNotMatch" or "ExpiredToken" or "InvalidToken", _) or (_, HttpStatusCode.Unauthorized) =>
            $"{endpoint} refuses the credentials",
        var (code, status) when status == HttpStatusCode.InsufficientStorage || code.Contains("Quota", StringComparison.Ordinal) =>
            $"the bucket {bucket} is full",
        (_, HttpStatusCode.Forbidden) => $"{endpoint} denies access with these credentials",
        _ => $"{endpoint} answered with an error",
    };

    private static List<Exception> CausesOf(Exception failure) => failure.InnerException is { } inner ? [failure, .. CausesOf(inner)] : [failure];

    /// <summary>Limits text that may come from the server.</summary>
    private static string OneLine(string text) =>
        string.Concat(text.Take(MaxLength).Select(static c => char.IsControl(c) ? ' ' : c)) + (text.Length > MaxLength ? "…" : "");
}
