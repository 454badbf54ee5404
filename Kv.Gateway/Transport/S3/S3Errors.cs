using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Amazon.Runtime;
using Amazon.S3;
using Kv.Persistence.Objects;
using static Kv.Persistence.Objects.ObjectFailure;

namespace Kv.Gateway.S3;

/// <summary>Turns the SDK's exceptions into one line for an operator, and tells outages from permanent failures.</summary>
internal static class S3Errors
{
    private const int MaxLength = 600;

    /// <summary>Describes the failure of a call.</summary>
    public static ObjectFailure Describe(Exception failure, S3Target target)
    {
        var described = failure switch
        {
            DeleteObjectsException batch => DescribeRemaining(batch, target),
            _ when FindRefusal(failure) is { } refusal => DescribeRefusal(refusal, target),
            _ => DescribeOther(failure, target.Endpoint),
        };
        return described with { Cause = OneLine(described.Cause) };
    }

    /// <summary>Explains why the SDK has no credentials. The result has no inner exception, so it is not taken for an answer of the bucket.</summary>
    public static IOException WithoutCredentials(Exception failure)
    {
        if (failure.Message.StartsWith("Failed to resolve AWS credentials", StringComparison.Ordinal))     // followed by a line for each source
        {
            return new IOException(
                "no AWS credentials were found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give the machine or pod a role");
        }

        var causes = CausesOf(failure);
        var message = $"the AWS credentials could not be loaded: {string.Join(' ', causes.Take(2).Select(static e => e.Message))}";
        var isTemporary = FindRefusal(failure)?.IsTemporary ?? causes.Exists(static e => IsUnreachable(e) || IsTruncated(e));
        return isTemporary ? new StoreUnavailableException(message) : new IOException(message);
    }

    private static S3Refusal? FindRefusal(Exception failure) => CausesOf(failure)
        .OfType<AmazonServiceException>()
        .Where(static e => e.StatusCode >= HttpStatusCode.MultipleChoices)
        .Select(S3Refusal.Of)
        .FirstOrDefault();

    private static ObjectFailure DescribeRefusal(S3Refusal refusal, S3Target target)
    {
        var explained = refusal.Explain(target);
        var detail = refusal.Code.Length == 0 ? "" : $", {refusal.Code}: {refusal.Message}";
        return explained with { Cause = $"{explained.Cause} (HTTP {(int)refusal.Status}{detail})" };
    }

    private static ObjectFailure DescribeRemaining(DeleteObjectsException batch, S3Target target)
    {
        var remaining = S3Deleter.Remaining(batch);
        var first = remaining[0];
        var explained = new S3Refusal(HttpStatusCode.OK, first.Code ?? "", first.Message ?? "").Explain(target);
        return explained with { Cause = $"{explained.Cause}; objects not deleted: {remaining.Count}, such as {first.Key} ({first.Code}: {first.Message})" };
    }

    private static ObjectFailure DescribeOther(Exception failure, string? endpoint)
    {
        var causes = CausesOf(failure);
        var last = causes[^1].Message;
        var tunnel = causes.OfType<HttpRequestException>().FirstOrDefault(static e => e.HttpRequestError == HttpRequestError.ProxyTunnelError);
        return failure switch
        {
            StoreUnavailableException => Unavailable(failure.Message),
            _ when tunnel?.StatusCode is { } status => DescribeTunnel(status, endpoint),
            _ when causes.Exists(static e => e is AuthenticationException) =>
                Permanent($"TLS with {endpoint} failed: {last}; for a private certificate authority, set AWS_CA_BUNDLE"),
            _ when causes.Exists(IsTruncated) => Unavailable($"the response of {endpoint} is truncated"),
            _ when causes.Exists(IsUnreachable) => Unavailable($"{endpoint} is unreachable: {last}"),
            _ when causes.Exists(static e => e is System.Xml.XmlException) => Permanent($"the response of {endpoint} is not valid XML: {last}"),
            _ when endpoint is null && failure is not IOException => Permanent($"the AWS configuration is invalid: {failure.Message}"),
            _ => Permanent(last),
        };
    }

    /// <summary>Omits the exception's message, which has the proxy's URL and so may have a password.</summary>
    private static ObjectFailure DescribeTunnel(HttpStatusCode status, string? endpoint)
    {
        var cause = $"the proxy does not connect to {endpoint} (HTTP {(int)status}); check HTTPS_PROXY and NO_PROXY";
        return new S3Refusal(status, "", "").IsTemporary ? Unavailable(cause) : Permanent(cause);
    }

    private static bool IsTruncated(Exception cause) => cause is EndOfStreamException or HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded };

    /// <summary>A TLS handshake also fails with an inner <see cref="IOException"/> when the server closes the connection during it.</summary>
    private static bool IsUnreachable(Exception cause) => cause is SocketException or TimeoutException
        or HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError, InnerException: IOException };

    private static List<Exception> CausesOf(Exception failure) => failure.InnerException is { } inner ? [failure, .. CausesOf(inner)] : [failure];

    /// <summary>Limits text that may come from the server.</summary>
    private static string OneLine(string text) =>
        string.Concat(text.Take(MaxLength).Select(static c => char.IsControl(c) ? ' ' : c)) + (text.Length > MaxLength ? "…" : "");
}
