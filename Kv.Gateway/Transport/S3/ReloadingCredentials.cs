using System.Diagnostics.CodeAnalysis;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.Runtime.Credentials;
using Amazon.SecurityToken;

namespace Kv.Gateway.S3;

/// <summary>The credentials that the SDK's usual sources give, searched again whenever the text of a profile's file has changed. Thread-safe.</summary>
/// <remarks>The SDK relies on events of the file system. It gets none when a link or folder above the file is replaced, as the kubelet does.</remarks>
internal sealed class ReloadingCredentials : AWSCredentials
{
    private volatile Source? _source;

    private AWSCredentials Current => _source?.Credentials ?? throw new InvalidOperationException("the credentials have not been loaded");

    /// <summary>Finds or renews the credentials. Call it before each request, where the SDK would otherwise renew them and block a pool thread.</summary>
    /// <remarks>To assume a role, the SDK creates the STS client by reflection. The attributes keep that client in the native build.</remarks>
    /// <exception cref="IOException">There are no credentials.</exception>
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(AmazonSecurityTokenServiceClient))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicConstructors, typeof(AmazonSecurityTokenServiceConfig))]
    public void Load()
    {
        try
        {
            var profile = AwsProfile.Read();
            if (profile != _source?.Profile)
            {
                _source = new Source(profile, Search(profile));
            }

            Current.GetCredentials();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw S3Errors.WithoutCredentials(e);
        }
    }

    /// <inheritdoc/>
    public override ImmutableCredentials GetCredentials() => Current.GetCredentials();

    /// <inheritdoc/>
    public override Task<ImmutableCredentials> GetCredentialsAsync() => Current.GetCredentialsAsync();

    /// <summary>Keeps the SDK's order of sources, but bypasses its cache for a profile.</summary>
    private static AWSCredentials Search(AwsProfile profile)
    {
        var skipsProfile = profile.IsEmpty || IsSet("AWS_ACCESS_KEY_ID") || IsSet("AWS_WEB_IDENTITY_TOKEN_FILE");
        var ofProfile = skipsProfile ? null : CredentialsOf(profile.Name);
        return ofProfile ?? DefaultAWSCredentialsIdentityResolver.GetCredentials();
    }

    private static AWSCredentials? CredentialsOf(string profile) =>
        new CredentialProfileStoreChain().TryGetAWSCredentials(profile, out var found) ? found : null;

    private static bool IsSet(string variable) => !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(variable));

    private sealed record Source(AwsProfile Profile, AWSCredentials Credentials);
}
