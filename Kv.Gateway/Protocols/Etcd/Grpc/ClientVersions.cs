using Kv.Actors.Metrics;

namespace Kv.Gateway.Grpc;

/// <summary>Counts calls by the client's version in the header <c>client-api-version</c>.</summary>
/// <remarks>
/// The client controls the header, so the number of series is limited, and further versions count as unknown. A call usually costs one comparison of short
/// strings, because most clients share a version. Thread-safe.
/// </remarks>
public sealed class ClientVersions
{
    /// <summary>Name of the header.</summary>
    public const string Header = "client-api-version";

    /// <summary>Limit of versions with a series of their own.</summary>
    public const int MaxSeries = 16;

    private const string Unknown = "unknown";
    private const int MaxVersionLength = 32;
    private readonly MetricFamily<Counter> _family;
    private readonly string _type;
    private readonly Lock _gate = new();
    private volatile Series[] _known;

    /// <summary>Counts in <paramref name="family"/>, under <paramref name="type"/>: <c>unary</c> or <c>stream</c>.</summary>
    public ClientVersions(MetricFamily<Counter> family, string type)
    {
        ArgumentNullException.ThrowIfNull(family);
        (_family, _type) = (family, type);
        _known = [Make(Unknown)];
    }

    /// <summary>Counts a call.</summary>
    /// <param name="version">The header's value; null or empty where there is none.</param>
    public void Count(string? version) => Find(string.IsNullOrEmpty(version) ? Unknown : version).Count.Add();

    private Series Find(string version)
    {
        foreach (var series in _known)
        {
            if (series.Version == version)
            {
                return series;
            }
        }

        return Learn(version);
    }

    private Series Learn(string version)
    {
        lock (_gate)
        {
            var known = _known;
            if (known.FirstOrDefault(series => series.Version == version) is { } raced)
            {
                return raced;
            }

            if (known.Length > MaxSeries || version.Length > MaxVersionLength)
            {
                return known.Single(static series => series.Version == Unknown);
            }

            var made = Make(version);
            _known = [made, .. known];
            return made;
        }
    }

    private Series Make(string version) => new(version, _family.With(_type, version));

    private sealed record Series(string Version, Counter Count);
}
