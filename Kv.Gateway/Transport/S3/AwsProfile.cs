using Amazon.Runtime.CredentialManagement;

namespace Kv.Gateway.S3;

/// <summary>The name of the selected profile, and the text of the two files that may define it. Two values are equal if neither file has changed.</summary>
internal sealed record AwsProfile(string Name, string ConfigFile, string CredentialsFile)
{
    /// <summary>Overrides <c>addressing_style</c>. The AWS CLI has no variable for it.</summary>
    public const string AddressingVariable = "AWS_S3_ADDRESSING_STYLE";

    private const string AddressingKey = "addressing_style";

    /// <summary>Whether both files are empty or cannot be read.</summary>
    public bool IsEmpty => ConfigFile.Length == 0 && CredentialsFile.Length == 0;

    /// <summary>Reads the files that the SDK reads. May block.</summary>
    public static AwsProfile Read() => new(
        Environment.GetEnvironmentVariable("AWS_PROFILE") is { Length: > 0 } name ? name : "default",
        ReadOrEmpty(SharedCredentialsFile.DefaultConfigFilePath),
        ReadOrEmpty(SharedCredentialsFile.DefaultFilePath));

    /// <summary>Whether the bucket is named in the path, and not in the host. This SDK, unlike the AWS CLI, does not read the setting.</summary>
    /// <param name="variable">The value of <see cref="AddressingVariable"/>.</param>
    /// <returns>Null for <c>auto</c>, which is the default.</returns>
    /// <exception cref="IOException">The setting has an unknown value.</exception>
    public bool? UsesPathStyle(string? variable)
    {
        var style = string.IsNullOrEmpty(variable) ? FindStyle(CredentialsFile) ?? FindStyle(ConfigFile) : variable;
        return style?.ToLowerInvariant() switch
        {
            null or "auto" => null,
            "path" => true,
            "virtual" => false,
            _ => throw new IOException($"{AddressingVariable} or the profile's {AddressingKey} is \"{style}\", but must be auto, path or virtual"),
        };
    }

    /// <summary>Omits the files, which contain secrets.</summary>
    public override string ToString() => Name;

    /// <summary>A file that cannot be read is no error, because the credentials may have another source.</summary>
    private static string ReadOrEmpty(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllText(path) : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    /// <summary>Finds the setting in the profile's section, whether it is nested below <c>s3 =</c> or not.</summary>
    private string? FindStyle(string file)
    {
        var isInProfile = false;
        foreach (var line in file.Split('\n').Select(static line => line.Split('#', ';')[0].Trim()))
        {
            if (line is ['[', .. var section, ']'])
            {
                isInProfile = IsOwnSection(section.Trim());
            }
            else if (isInProfile && line.Split('=', 2, StringSplitOptions.TrimEntries) is [AddressingKey, var value])
            {
                return value;
            }
        }

        return null;
    }

    private bool IsOwnSection(string section) =>
        section == Name || (section.Split(' ', 2, StringSplitOptions.TrimEntries) is ["profile", var name] && name == Name);
}
