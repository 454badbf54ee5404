namespace Kv.Gateway.Consul.Requests;

internal delegate Task<ConsulAnswer> ConsulHandler(ConsulRequest request);

/// <summary>A route of the API.</summary>
/// <param name="Path">A path that ends with a slash matches every path below it.</param>
/// <param name="Methods">The HTTP methods.</param>
/// <param name="Handler">Answers the requests.</param>
internal sealed record ConsulRoute(string Path, string[] Methods, ConsulHandler Handler);

/// <summary>The route table. Each group of endpoints adds its own routes.</summary>
internal sealed class ConsulRoutes
{
    private readonly Dictionary<string, ConsulRoute> _routes = new(StringComparer.Ordinal);

    public IReadOnlyCollection<ConsulRoute> All => _routes.Values;

    /// <summary>Adds a route.</summary>
    /// <param name="path">See <see cref="ConsulRoute"/>.</param>
    /// <param name="methods">Separated by commas.</param>
    /// <param name="handler">Answers the requests.</param>
    public void Add(string path, string methods, ConsulHandler handler) => _routes.Add(path, new ConsulRoute(path, methods.Split(','), handler));

    /// <summary>Finds the exact route of a path, or else the longest matching route that ends with a slash. Returns null if there is none.</summary>
    public ConsulRoute? Find(string path)
    {
        if (_routes.TryGetValue(path, out var found))
        {
            return found;
        }

        var prefixes = _routes.GetAlternateLookup<ReadOnlySpan<char>>();
        for (var slash = path.IndexOf('/', StringComparison.Ordinal); slash >= 0; slash = path.IndexOf('/', slash + 1))
        {
            if (prefixes.TryGetValue(path.AsSpan(0, slash + 1), out var route))
            {
                found = route;
            }
        }

        return found;
    }

    /// <summary>Whether a path would be a route with a trailing slash.</summary>
    public bool IsWithSlash(string path) => _routes.ContainsKey(path + "/");
}
