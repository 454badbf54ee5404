using System.Text.RegularExpressions;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Gateway.S3;

/// <summary>Chooses the object store for the location of a continuous backup.</summary>
internal static partial class ObjectStores
{
    private const string Supported = "use s3://BUCKET/PREFIX or the path of a directory";

    [GeneratedRegex("^[A-Za-z][A-Za-z0-9+.-]*://")]
    private static partial Regex Scheme { get; }

    /// <summary>Opens <c>s3://BUCKET[/PREFIX]</c> or a directory, without contacting it.</summary>
    /// <exception cref="InvalidDataException">The location is malformed, or has another scheme.</exception>
    public static IObjectStore Open(string location)
    {
        if (location.StartsWith("s3:", StringComparison.OrdinalIgnoreCase))
        {
            return new S3ObjectStore(S3Location.Parse(location), BackgroundExecutor.Threads, TimeProvider.System);
        }

        if (Scheme.Match(location) is { Success: true } scheme)
        {
            // The rest of a URL may contain a password.
            throw new InvalidDataException(
                $"{scheme.Value} is not supported as a backup location: {Supported}. For an S3-compatible server, also set AWS_ENDPOINT_URL");
        }

        return string.IsNullOrWhiteSpace(location) || location.Contains('\0', StringComparison.Ordinal)
            ? throw new InvalidDataException($"the backup location is empty or contains a null character: {Supported}")
            : new DirectoryObjectStore(location, BackgroundExecutor.Threads, TimeProvider.System);
    }
}
