namespace Kv.Testing.Processes;

/// <summary>Environment variables that keep the AWS SDK away from the instance metadata, and from the machine's own AWS configuration.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class AwsEnvironment
{
    private static readonly string[] s_cleared =
    [
        "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_CA_BUNDLE",
        "AWS_ROLE_ARN", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
        "AWS_S3_ADDRESSING_STYLE",
    ];

    /// <summary>The variables for a child process that may contact only one loopback server. They contain no credentials.</summary>
    public static Dictionary<string, string> For(string url) => new(Isolation())
    {
        ["AWS_ENDPOINT_URL"] = url,
        ["AWS_ENDPOINT_URL_S3"] = url,
        ["AWS_ENDPOINT_URL_STS"] = url,
        ["no_proxy"] = "127.0.0.1",
    };

    /// <summary>Isolates the SDK in this process. Its clients must be given their endpoints and credentials.</summary>
    public static void IsolateThisProcess()
    {
        foreach (var (name, value) in Isolation())
        {
            Environment.SetEnvironmentVariable(name, value.Length > 0 ? value : null);
        }
    }

    private static Dictionary<string, string> Isolation() => new(s_cleared.Select(static name => KeyValuePair.Create(name, "")))
    {
        ["AWS_EC2_METADATA_DISABLED"] = "true",
        ["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] = "false",
        ["AWS_CONFIG_FILE"] = "/dev/null",                     // for a missing file, the SDK would read the one in the home directory
        ["AWS_SHARED_CREDENTIALS_FILE"] = "/dev/null",
    };
}
