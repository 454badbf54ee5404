namespace Kv.Gateway.Http;

/// <summary>Dispatches HTTP requests by their path. It matches exactly, as Go does; ASP.NET Core's routing would ignore case and a trailing slash.</summary>
internal static class RouteTable
{
    /// <summary>Returns a handler that calls the route with the request's path, or else the one with the longest matching subtree.</summary>
    /// <param name="others">Serves the paths without a route; null for Go's answer to an unknown path.</param>
    /// <exception cref="ArgumentException">Two routes have the same exact path.</exception>
    public static RequestDelegate Serve(IEnumerable<HttpRoute> routes, RequestDelegate? others = null)
    {
        var all = routes.ToList();
        var exact = all.Where(static route => route.Subtree is null).ToDictionary(static route => route.Path, StringComparer.Ordinal);
        var subtrees = all.FindAll(static route => route.Subtree is not null);
        subtrees.Sort(static (one, other) => other.Path.Length - one.Path.Length);
        others ??= TextResponses.UnknownPath;
        return http =>
        {
            var path = http.Request.Path.Value ?? "";
            var found = exact.GetValueOrDefault(path) ?? subtrees.Find(route => IsUnder(path, route.Subtree!));
            return (found?.Serve ?? others)(http);
        };
    }

    private static bool IsUnder(string path, string root) =>
        path.StartsWith(root, StringComparison.Ordinal) && (path.Length == root.Length || path[root.Length] == '/');
}
