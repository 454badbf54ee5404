using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.Runtime.Internal.Util;
using Amazon.S3;
using Amazon.S3.Model;

namespace Kv.Gateway.S3;

/// <summary>The SDK's client, configured from the environment, and limited to the parts of the protocol that S3-compatible servers have too.</summary>
internal sealed class S3Client : AmazonS3Client
{
    /// <summary>The region that S3-compatible servers accept unless they are configured otherwise.</summary>
    private const string DefaultRegion = "us-east-1";

    private readonly ReloadingCredentials? _reloading;

    private S3Client(AWSCredentials credentials, AmazonS3Config config)
        : base(credentials, config) => _reloading = credentials as ReloadingCredentials;

    /// <summary>Whether no custom endpoint is set.</summary>
    public bool IsAmazon => string.IsNullOrEmpty(Config.ServiceURL);

    /// <summary>The server, for messages.</summary>
    public string Endpoint => IsAmazon
        ? $"Amazon S3 in {Config.RegionEndpoint.SystemName}"
        : new Uri(Config.ServiceURL).GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>Reads the configuration. May block, because without a custom endpoint the region may come from the instance metadata.</summary>
    /// <param name="account">Replaces the endpoint and credentials of the environment.</param>
    public static S3Client Create(S3Account? account)
    {
        var config = new AmazonS3Config
        {
            MaxErrorRetry = 1,                                 // the caller retries too
            MaxStaleConnectionRetries = 2,
            BufferSize = S3ObjectStore.PieceBytes,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            HttpClientFactory = new S3HttpHandler.Factory(),
            HttpClientCacheSize = 1,
        };

        // This SDK, unlike the AWS CLI, does not read AWS_DEFAULT_REGION.
        var region = FallbackRegionFactory.GetRegionEndpoint(includeInstanceMetadata: false)
            ?? (Environment.GetEnvironmentVariable("AWS_DEFAULT_REGION") is { Length: > 0 } name ? RegionEndpoint.GetBySystemName(name) : null);
        var usesPathStyle = AwsProfile.Read().UsesPathStyle(Environment.GetEnvironmentVariable(AwsProfile.AddressingVariable));
        if ((account?.Url ?? config.ServiceURL) is { Length: > 0 } url)
        {
            config.ServiceURL = url;                           // the setter also keeps the SDK from asking the instance metadata for a region
            config.ForcePathStyle = usesPathStyle ?? true;
            config.AuthenticationRegion = region?.SystemName ?? DefaultRegion;
        }
        else
        {
            config.ForcePathStyle = usesPathStyle ?? false;
            config.RegionEndpoint = region
                ?? FallbackRegionFactory.GetRegionEndpoint()
                ?? throw new IOException("no region is configured: set AWS_REGION, or AWS_ENDPOINT_URL for an S3-compatible server");
        }

        return new S3Client(account is null ? new ReloadingCredentials() : new BasicAWSCredentials(account.AccessKey, account.SecretKey), config);
    }

    /// <summary>Finds or renews the credentials of the environment, unless the client has an account. May block.</summary>
    public void LoadCredentials() => _reloading?.Load();

    /// <inheritdoc/>
    protected override void CustomizeRuntimePipeline(RuntimePipeline pipeline)
    {
        base.CustomizeRuntimePipeline(pipeline);
        pipeline.AddHandlerAfter<Marshaller>(new DeleteChecksum());
        pipeline.AddHandlerAfter<Marshaller>(new NoOperationId());
    }

    /// <summary>Removes the parameter <c>x-id</c>, which only repeats the operation's name. Google Cloud Storage and others refuse it.</summary>
    private sealed class NoOperationId : PipelineHandler
    {
        public override Task<T> InvokeAsync<T>(IExecutionContext executionContext)
        {
            executionContext.RequestContext.Request.SubResources.Remove("x-id");
            return base.InvokeAsync<T>(executionContext);
        }
    }

    /// <summary>Gives a batch delete the Content-MD5 header, which every server accepts and older ones require, instead of the SDK's CRC-32.</summary>
    private sealed class DeleteChecksum : PipelineHandler
    {
        public override Task<T> InvokeAsync<T>(IExecutionContext executionContext)
        {
            if (executionContext.RequestContext is { OriginalRequest: DeleteObjectsRequest, Request: var request })
            {
                request.ChecksumData = null;
                ChecksumUtils.SetRequestChecksumMD5(request);
            }

            return base.InvokeAsync<T>(executionContext);
        }
    }
}
