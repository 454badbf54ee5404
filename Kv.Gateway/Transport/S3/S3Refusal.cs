using System.Net;
using Amazon.Runtime;
using Kv.Persistence.Objects;
using static Kv.Persistence.Objects.ObjectFailure;

namespace Kv.Gateway.S3;

/// <summary>An error that a server has answered with.</summary>
/// <remarks>Providers answer 403 for many causes, and some differ only in the message. The status is therefore the last thing to decide.</remarks>
/// <param name="Status">For one object of a batch, that of the whole response.</param>
/// <param name="Code">S3's error code; empty if the response has none.</param>
internal sealed record S3Refusal(HttpStatusCode Status, string Code, string Message)
{
    /// <summary>Whether the same request may succeed later.</summary>
    public bool IsTemporary => IsThrottling || IsInterrupted || IsOutage;

    private bool IsThrottling => Status == HttpStatusCode.TooManyRequests || Code == "SlowDown" || CodeHas("Throttl");

    private bool IsInterrupted => Status == HttpStatusCode.RequestTimeout || Code is "RequestTimeout" or "IncompleteBody" or "ClientDisconnect";

    private bool IsOutage => Code is "InternalError" or "ServiceUnavailable" or "OperationAborted"
        || Status is >= HttpStatusCode.InternalServerError
            and not (HttpStatusCode.NotImplemented or HttpStatusCode.HttpVersionNotSupported or HttpStatusCode.InsufficientStorage);

    private bool NeedsHostStyle =>
        Code is "SecondLevelDomainForbidden" or "PathStyleDomainForbidden" || MessageHas("virtual host") || MessageHas("virtual-host");

    private bool IsLocked => Code is "ObjectLockedByBucketPolicy" or "RetentionPolicyNotMet" or "ObjectUnderActiveHold"
        || MessageHas("protected by object lock") || MessageHas("WORM protected");

    /// <summary>For a response without an S3 error, the SDK has no code, or takes the name of the status.</summary>
    private bool IsFromProxy => Status == HttpStatusCode.ProxyAuthenticationRequired || (Status == HttpStatusCode.Forbidden && Code is "" or "Forbidden");

    /// <summary>Takes the error from the SDK's exception.</summary>
    public static S3Refusal Of(AmazonServiceException failure) => new(failure.StatusCode, failure.ErrorCode ?? "", failure.Message);

    /// <summary>Names the cause, without the server's own words.</summary>
    public ObjectFailure Explain(S3Target target)
    {
        var endpoint = target.Endpoint;
        var bucket = target.Bucket;
        return Code switch
        {
            _ when IsThrottling => Unavailable($"{endpoint} limits the rate of requests"),
            _ when IsInterrupted => Unavailable($"{endpoint} did not receive the whole request in time"),
            _ when IsOutage => Unavailable($"{endpoint} is temporarily unavailable"),
            "InvalidObjectState" => new(
                ObjectFailureKind.Archived, "the object is in an archive storage class; restore it at the provider, and remove the rule that archives objects"),
            "NoSuchBucket" => Permanent($"the bucket {bucket} does not exist at {endpoint}"),
            "PermanentRedirect" or "AuthorizationHeaderMalformed" or "IllegalLocationConstraintException" or "InvalidRegionName" =>
                Permanent($"{endpoint} expects another region for the bucket {bucket}; set AWS_REGION"),
            "RequestTimeTooSkewed" => Permanent($"this machine's clock differs too much from that of {endpoint}"),
            "ExpiredToken" or "TokenRefreshRequired" => Permanent("the temporary credentials have expired; renew them, or use a role"),
            "InvalidAccessKeyId" or "SignatureDoesNotMatch" or "InvalidToken" or "InvalidSecurity" => Permanent($"{endpoint} refuses the credentials"),
            "AccountProblem" or "UserProjectAccountProblem" or "AccountDisabled" or "AllAccessDisabled" or "NotSignedUp" or "NotEntitled" =>
                Permanent($"the account at {endpoint} is disabled, or has a problem with its billing or subscription"),
            _ when NeedsHostStyle => Permanent($"{endpoint} accepts the bucket only in the host name; set {AwsProfile.AddressingVariable}=virtual"),
            _ when CodeHas("KMS") || MessageHas(" kms:") || MessageHas("KMS key") =>
                Permanent($"the KMS key of the bucket {bucket} cannot be used; check its state and its policy"),
            _ when IsLocked => Permanent("Object Lock or a retention policy protects the object from being deleted or replaced"),
            _ when MessageHas("cap exceeded") => Permanent($"a cap of the account at {endpoint} on storage, downloads or requests is exceeded; raise it"),
            _ when Status == HttpStatusCode.InsufficientStorage || CodeHas("Quota") => Permanent($"the bucket {bucket} is full"),
            _ when IsFromProxy => Permanent($"the refusal is not an S3 error, so a proxy or firewall probably blocks the requests to {endpoint}"),
            _ when Status == HttpStatusCode.Unauthorized => Permanent($"{endpoint} refuses the credentials"),
            "AccessDenied" => Permanent($"{endpoint} does not permit {target.Permission}; check the policies of the user and of the bucket {bucket}"),
            _ => Permanent($"{endpoint} answered with an error"),
        };
    }

    private bool CodeHas(string text) => Code.Contains(text, StringComparison.OrdinalIgnoreCase);

    private bool MessageHas(string text) => Message.Contains(text, StringComparison.OrdinalIgnoreCase);
}
